# shellcheck disable=SC2034 # span_ms is read by the other files of systemd-unit
# The decisions of systemd-unit. They depend only on their arguments.

# has_finished TYPE RESTART RESULT EXIT MAIN_EXIT_US ACTIVE_EXIT_US: whether an inactive service is a job that has completed.
# EXIT is ExecMainCode:ExecMainStatus. A service that was told to stop left the active state before its process exited.
has_finished() {
	case $1 in simple | exec | idle) ;; *) return 1 ;; esac
	case $2 in always | on-success) return 1 ;; esac
	[ "$3:$4" = success:1:0 ] && { [ "$6" = 0 ] || [ "$6" -ge "$5" ]; }
}

# is_job_step TYPE REMAIN_AFTER_EXIT RESTART IS_IN_TARGET: whether a service that a job pulls in does part of its work, and is not a
# server or a preparation that the job needs. A triggered target does no work itself, so its plain services count too.
is_job_step() {
	case $1:$2:$3:$4 in oneshot:no:* | simple:no:no:yes | exec:no:no:yes) ;; *) return 1 ;; esac
}

# restart_setting RESTART: prints the Restart= that a unit gets while the cluster runs it. Only a clean exit is left to systemd.
restart_setting() {
	case $1 in always | on-success) echo on-success ;; *) echo no ;; esac
}

# expiry_statuses RESTART RUNTIME_MAX_SEC TYPE: prints the statuses with which a service exits when its RuntimeMaxSec= expires, if it
# asks to be restarted then. systemd counts that planned exit as a timeout. 143 is how Java and shells report SIGTERM.
expiry_statuses() {
	case $2 in '' | infinity) return ;; esac
	[ "$3" != oneshot ] || return 0
	case $1 in
	always) echo SIGTERM 143 0 ;;
	on-failure | on-abnormal) echo SIGTERM 143 ;; # 0 is also the status of a job that has completed
	esac
}

# A loop of exits is judged over this many restarts.
loop_restarts=10

# is_tight_loop RESTARTS ELAPSED_MS RESTART_DELAY_MS: whether a service exits within a second of each start, and restarts
# faster than systemd's default start limit allows.
is_tight_loop() {
	[ "$1" -ge $loop_restarts ] && [ $(($2 / $1)) -lt 2000 ] && [ $(($2 / $1 - $3)) -lt 1000 ]
}

# read_span SPAN: sets `span_ms` to a duration as systemd prints it, such as "1min 30s". Fractions are dropped.
read_span() {
	span_ms=0
	for term in $1; do
		case $term in
		*us) factor=0 ;;
		*ms) factor=1 ;;
		*[0-9]s) factor=1000 ;;
		*min) factor=60000 ;;
		*[0-9]h) factor=3600000 ;;
		*[0-9]d) factor=86400000 ;;
		0) factor=0 ;;
		*) term=1 factor=1000000000000 ;; # weeks or more, or infinity
		esac
		span_ms=$((span_ms + ${term%%[!0-9]*} * factor))
	done
}

# is_default_timeout OPERATION_TIMEOUT_MS: 20 s and 100 s are the cluster's and the recipes' defaults.
is_default_timeout() {
	[ "$1" = 20000 ] || [ "$1" = 100000 ]
}

# needs_more_time UNIT_TIMEOUT OPERATION_TIMEOUT_MS: whether systemd would give up before the time that the operator has chosen.
# A default does not replace the unit's timeout: a unit with a short one may rely on it to stop promptly.
needs_more_time() {
	read_span "$1"
	! is_default_timeout "$2" && [ $span_ms -gt 0 ] && [ $span_ms -lt "$2" ]
}

# may_kill_early SEND_SIGKILL OWN_STOP_TIMEOUT OPERATION_TIMEOUT_MS: whether a hung service may be killed before its stop timeout.
# A busy worker looks the same, so any explicit setting rules that out.
may_kill_early() {
	[ "$1:$2" = yes: ] && is_default_timeout "$3"
}

# Services whose child processes are sessions, jobs, containers or guests. unit-hazards.ts has the same list.
session_hosts='NetworkManager anacron atd containerd crio cron crond docker dockerd dropbear fcron incus inetd inetutils-inetd'
session_hosts="$session_hosts libvirtd lxd openbsd-inetd podman slurmd ssh sshd virtqemud xinetd"

# stop_scope UNIT KILL_MODE PROGRAM: prints which of the unit's processes must be gone after a stop: `all`, `workers` or `main`.
stop_scope() {
	case $2 in process | none) ;; *) echo all && return ;; esac
	name=${1%.*}
	case " $session_hosts " in
	*" ${name%@*} "* | *" ${3##*/} "*) echo main ;;
	*) echo workers ;;
	esac
}
