# shellcheck shell=sh
# Starts and stops an agent's long-running helper process. Source it after ocf.sh.
#
# A pid file holds the process ID and the start time, so a process that has reused the ID is never mistaken for the helper.

# process_start PID: sets `started` to the start time of a live process. Fails if it has exited.
process_start() {
	read -r started 2>/dev/null <"/proc/$1/stat" || return 1
	# shellcheck disable=SC2086 # splits the fields that follow the command name
	set -- ${started##*') '}
	started=${20}
	[ "$1" != Z ]
}

# start_background PIDFILE LOG COMMAND...: runs the command in its own session. Descriptor 9 is the agent's lock.
start_background() {
	background_pidfile=$1 background_log=$2
	shift 2
	setsid "$@" </dev/null >>"$background_log" 2>&1 9>&- &
	process_start $! || started=0
	echo "$! $started" >"$background_pidfile"
}

# is_alive PIDFILE: whether the process is running. Sets `pid`.
is_alive() {
	read -r pid recorded_start 2>/dev/null <"$1" && process_start "$pid" || return 1
	# The pid files of earlier releases have no start time. They belong to IPVS health checkers.
	if [ -z "$recorded_start" ]; then is_checker "$pid"; else [ "$started" = "$recorded_start" ]; fi
}

is_checker() {
	grep -qs checker/main "/proc/$1/cmdline"
}

# stop_background PIDFILE: terminates the process and its group, and kills them after half a second.
stop_background() {
	# This is the only form of kill for a process group that dash, bash and BusyBox all accept.
	! is_alive "$1" || kill -TERM "-$pid" 2>/dev/null || kill -TERM "$pid" 2>/dev/null
	for _ in 1 2 3 4 5 6 7 8 9 10; do
		is_alive "$1" || break
		sleep 0.05
	done
	! is_alive "$1" || kill -KILL "$pid" "-$pid" 2>/dev/null
	[ ! -e "$1" ] || rm -f "$1"
}

# last_line FILE: sets `last` to the last line that is not empty. A long line is cut between words, because part of a secret
# could not be masked.
last_line() {
	# shellcheck disable=SC2016 # the dollar sign belongs to sed
	last=$(tail -n 20 "$1" 2>/dev/null | sed -n '/[^[:space:]]/h; ${x;p;}' | cut -c 1-201)
	[ ${#last} -le 200 ] || case $last in *' '*) last=${last% *} ;; *) last='' ;; esac
}

# read_attribute NAME: sets `value`, which is empty if the attribute is not defined.
read_attribute() {
	value=''
	has_cluster && value=$(attrd_updater -Q -n "$1" 2>/dev/null 9>&-)
	value=${value##*value=\"} value=${value%\"*}
}

# is_released ID: whether another manager is taking the resource over, so that a stop must leave its effects in place.
is_released() {
	read_attribute "adopt-$1"
	[ "$value" = STOP ]
}
