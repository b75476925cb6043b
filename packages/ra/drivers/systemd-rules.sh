# The decisions of systemd-unit. They depend only on their arguments.

# has_finished TYPE RESTART RESULT EXIT MAIN_EXIT_US ACTIVE_EXIT_US: whether an inactive service is a job that has completed.
# EXIT is ExecMainCode:ExecMainStatus. A service that was told to stop left the active state before its process exited.
has_finished() {
	case $1 in simple | exec | idle) ;; *) return 1 ;; esac
	case $2 in always | on-success) return 1 ;; esac
	[ "$3:$4" = success:1:0 ] && { [ "$6" = 0 ] || [ "$6" -ge "$5" ]; }
}

# may_kill_early SEND_SIGKILL OWN_STOP_TIMEOUT OPERATION_TIMEOUT_MS: whether a hung service may be killed before its stop timeout.
# A busy worker looks the same, so any explicit setting rules that out. 20 s and 100 s are the cluster's and the recipes' defaults.
may_kill_early() {
	case $1:$2:$3 in
	yes::20000 | yes::100000) return 0 ;;
	*) return 1 ;;
	esac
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
