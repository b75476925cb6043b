# shellcheck disable=SC2034 # each agent uses only some of the variables
# Common code of the bundled resource agents: exit codes, exit reasons, replication reports and the dispatch of actions.
#
# Source this file. It is POSIX sh and starts no process when loaded, because an agent's start adds to every failover.
# An agent defines agent_start, agent_stop, agent_monitor, agent_validate and agent_metadata, and then calls `run`.

OCF_SUCCESS=0
OCF_ERR_GENERIC=1
OCF_ERR_ARGS=2
OCF_ERR_UNIMPLEMENTED=3
OCF_ERR_PERM=4
OCF_ERR_INSTALLED=5
OCF_ERR_CONFIGURED=6
OCF_NOT_RUNNING=7
OCF_RUNNING_PROMOTED=8
OCF_FAILED_PROMOTED=9
OCF_DEGRADED=190
OCF_DEGRADED_PROMOTED=191

# Agents keep their state here until the next boot.
state_dir=${HA_RSCTMP:-/run/resource-agents}
instance=${OCF_RESOURCE_INSTANCE:-default}

# Reports the exit reason to the operator. If there are several, the last one is used.
reason() {
	printf '%s\n' "${OCF_EXIT_REASON_PREFIX:-ocf-exit-reason:}$*" >&2
}

# Reports from a successful probe that the cluster did not start this copy, and who did. Only this copy is then stopped.
external_start() {
	reason "started outside the cluster: $*"
}

# Reports from a degraded monitor that clients are failing, although a recovery would not help them.
unavailable() {
	reason "unavailable: $*"
}

# Reports from a successful stop that the service had to be killed. The command that asked for the stop then fails.
forced_stop() {
	reason "forced stop: $*"
}

log() {
	echo "$*" >&2
}

# Whether this monitor is a probe, which does not expect the resource to be running.
is_probe() {
	[ "${OCF_RESKEY_CRM_meta_interval:-0}" = 0 ]
}

is_true() {
	case $1 in
	1 | true | yes | on | True | TRUE | Yes | YES) return 0 ;;
	*) return 1 ;;
	esac
}

is_number() {
	case $1 in
	'' | *[!0-9]*) return 1 ;;
	*) return 0 ;;
	esac
}

# is_listed WORD LIST
is_listed() {
	case " $2 " in *" $1 "*) ;; *) return 1 ;; esac
}

# Whether a daemon is available. An agent must also work when it is run by hand.
has_cluster() {
	[ -S "${SYSTOLE_SOCKET:-/run/systole/systole.sock}" ] && command -v attrd_updater >/dev/null
}

need_state_dir() {
	[ -d "$state_dir" ] || mkdir -p "$state_dir"
}

# Sets now_ms to the time since boot, without starting a process.
read_clock() {
	read -r uptime _ </proc/uptime
	now_ms=$((${uptime%.*} * 1000 + (1${uptime#*.} - 100) * 10))
}

# An unchanged replication report is repeated after this time, in case something else has changed the attribute.
replication_repeat_ms=30000

# report_replication STATE [LAG] [CAUSE] [NODE]: publishes the state of the replica on NODE, by default this node.
#
# STATE is in-sync, catching-up or broken, or empty to withdraw the report, as a stop should. LAG is a number with the unit s or B.
# Call it in every monitor: the daemon replicates only changes. It never fails, because the cluster may be unavailable.
report_replication() {
	_value=$1${2:+ lag=$2}${3:+: $3} _sent=$state_dir/replication-${instance%%:*}
	case $1 in '' | in-sync) _value=$1 ;; esac
	has_cluster || return 0
	# A node's attributes are lost when it leaves the cluster. It is then probed, but other nodes cannot tell, so they always send.
	if [ -z "${4:-}" ]; then
		read_clock
		# A problem is always sent, because the primary may have replaced it with a more hopeful report.
		case $1 in '' | in-sync) ! is_replication_sent || return 0 ;; esac
		need_state_dir
	fi
	[ ! -s "$_sent" ] || [ -n "${4:-}" ] || : >"$_sent"
	if [ -n "$_value" ]; then set -- "${4:-}" -U "$_value"; else set -- "${4:-}" -D; fi
	if ! attrd_updater -n "replication-${instance%%:*}" ${1:+-N "$1"} "$2" ${3:+"$3"} >&2; then
		log "cannot report the replication state"
	elif [ -z "$1" ]; then
		printf '%s %s\n' "$now_ms" "$_value" >"$_sent"
	fi
	return 0
}

# Whether a recurring monitor has recently sent $_value to the daemon that is running now. It starts no process.
is_replication_sent() {
	# shellcheck disable=SC3013 # dash, bash and BusyBox have -nt
	! is_probe && [ "$_sent" -nt "${SYSTOLE_SOCKET:-/run/systole/systole.sock}" ] && read -r _at _last <"$_sent" &&
		[ "$_last" = "$_value" ] && is_number "$_at" && [ "$_at" -le "$now_ms" ] && [ $((now_ms - _at)) -lt "$replication_repeat_ms" ]
}

# A database cannot allocate its next log segment with less free space than this.
full_disk_kib=16384

# full_disk DIRECTORY: prints the cause if its file system has no space or inodes left, and fails otherwise. It starts processes, so
# call it only to explain a failure: reason "$(full_disk "$data" || echo "the server does not respond")"
full_disk() {
	{ df -Pk "$1" && df -Pi "$1"; } 2>/dev/null | awk -v least="$full_disk_kib" '
		{ for (i = 4; i <= NF && $i !~ /^[0-9]+%$/; i++); }
		i <= NF && $(i - 1) < $(i - 2) && $(i - 1) <= (NR == 2 ? least : 0) { full = 1 }
		END { exit !full }' && printf 'the disk of %s is full\n' "$1"
}

# Formats milliseconds as an argument for sleep.
seconds() {
	printf '%d.%03d' $(($1 / 1000)) $(($1 % 1000))
}

# Sets `node` to the Node.js executable: the daemon's, or else the bundled one, or else the system's.
node_program() {
	packages=${0%/*}/../../..
	for node in "$SYSTOLE_NODE" "$packages/../bin/node"; do
		[ ! -x "$node" ] || return 0
	done
	node=$(command -v node)
}

# Whether this host has an address, according to /proc. It is the fallback when `ip` fails or is missing. If the files
# cannot be read, the address is assumed to be present.
is_own_address() {
	case $1 in
	*:*.*) return 0 ;;
	*:*)
		in_full "$1"
		[ -r /proc/net/if_inet6 ] || [ ! -d /proc/net ] || return 1
		while read -r address _; do
			[ "$address" != "$full" ] || return 0
		done </proc/net/if_inet6 || return 0
		;;
	*)
		# Each address is followed by a line with its type.
		while read -r mark what kind; do
			[ "$mark" != '|--' ] || address=$what
			[ "$address $what $kind" != "$1 host LOCAL" ] || return 0
		done </proc/net/fib_trie || return 0
		;;
	esac
	return 1
}

# Sets `full` to an IPv6 address in the kernel's notation of 32 hexadecimal digits.
in_full() {
	head=${1%%::*} tail=
	case $1 in *::*) tail=${1#*::} ;; esac
	four_digits "$tail"
	tail=$full
	four_digits "$head"
	while [ ${#full} -lt $((32 - ${#tail})) ]; do full=${full}0; done
	full=$(echo "$full$tail" | tr A-F a-f)
}

four_digits() {
	full=
	IFS=:
	for group in $1; do
		group=000$group
		full=$full${group#"${group%????}"}
	done
	unset IFS
}

usage() {
	echo "usage: $0 start|stop|restart|status|monitor|validate-all|meta-data${1:+|$1}" >&2
}

# run ACTION [EXTRA_ACTIONS]: calls the function agent_ACTION, with a hyphen in the name replaced by an underscore.
run() {
	case $1 in
	meta-data)
		agent_metadata
		exit $OCF_SUCCESS
		;;
	start | stop | monitor) agent_"$1" ;;
	status) agent_monitor ;;
	validate-all) agent_validate ;;
	restart) agent_stop && agent_start ;;
	*)
		for more in $2; do
			[ "$1" = "$more" ] || continue
			case $more in *-*) more=${more%%-*}_${more#*-} ;; esac
			agent_"$more"
			exit $?
		done
		usage "$(echo "$2" | tr ' ' '|')"
		exit $OCF_ERR_UNIMPLEMENTED
		;;
	esac
	exit $?
}
