# Tracks and stops the processes that systemd leaves running when the unit in `unit` has KillMode=process or none.
# systemd-workers.awk describes the record, and selects the processes. The functions use the last query.

# Workers that detach within this time after a start belong to it. A tick is 10 ms.
start_window_ticks=500

leaves_processes() {
	is_service && { [ "$kill_mode" = process ] || [ "$kill_mode" = none ]; }
}

# Prints "process PID SESSION STARTED" for each of these processes that is alive.
describe_processes() {
	for process; do printf '/proc/%s/stat\n' "$process"; done | xargs -r cat 2>/dev/null |
		awk '{ pid = $1; sub(/.*\) /, "") } NF >= 20 && ($1 != "Z" || $18 > 1) { print "process", pid, $4, $20 }'
}

describe_listeners() {
	ss -Hlnptu 2>/dev/null | tr ',' '\n' | sed -n 's/^pid=/listens /p'
}

# Prints the start time of the oldest of these processes.
oldest_start() {
	describe_processes "$@" | awk 'NR == 1 || $4 < oldest { oldest = $4 } END { print oldest }'
}

# Prints "PID SESSION" for each process that a stop must end.
list_workers() {
	[ -n "$cgroup" ] && [ -e "$state_dir/unit-$unit.started" ] || return 0
	scope=$(stop_scope "$unit" "$kill_mode" "$(property ExecStart "$unit" | sed -n '1s/^{ path=\([^ ]*\).*/\1/p')")
	# The helper processes of a container engine may serve other containers.
	! runs_container || scope=main
	# shellcheck disable=SC2046 # one argument for each process
	{ describe_listeners && describe_processes $(list_processes); } |
		awk -v scope="$scope" -f "${0%/*}/systemd-workers.awk" "$state_dir/unit-$unit.started" -
}

has_workers() {
	leaves_processes && list_workers | grep -q .
}

# record_start FROM UNTIL
record_start() {
	need_state_dir && echo "start ${main_pid:-0} $1 $2" >>"$state_dir/unit-$unit.started" || return
	record_sessions
}

record_sessions() {
	sessions=$(list_workers | awk '!seen[$2]++ { print "session", $2 }')
	printf '%s\n' "$sessions" >>"$state_dir/unit-$unit.started"
}

# Records what this operation has started, even if the start has failed.
record_own_start() {
	leaves_processes || return 0
	read_clock
	from=$(oldest_start $$)
	record_start "$from" $((from + (now_ms - began_ms) / 10 + start_window_ticks))
}

# Records a start that has no record: that of a part, or one by an operator or an earlier release.
record_found_start() {
	leaves_processes && ! is_down || return 0
	record=$state_dir/unit-$unit.started
	from=
	if [ "$main_pid" != 0 ]; then
		grep -qs "^start $main_pid " "$record" || from=$(oldest_start "$main_pid")
	elif [ ! -e "$record" ]; then
		# shellcheck disable=SC2046 # one argument for each process
		from=$(oldest_start $(list_processes))
	fi
	[ -z "$from" ] || record_start "$from" $((from + start_window_ticks))
}

forget_starts() {
	for one in $unit $followers; do
		for record in "$state_dir/unit-$one.started" "$state_dir/unit-$one.restarts"; do
			[ ! -e "$record" ] || rm -f "$record"
		done
	done
}

# signal_workers SIGNAL…
signal_workers() {
	workers=$(list_workers | cut -d ' ' -f 1 | tr '\n' ' ')
	[ -n "$workers" ] || return 0
	# A server closes its port before its workers exit.
	record_sessions
	log "$unit has KillMode=$kill_mode: sending SIG$1 to its remaining processes: $workers"
	# shellcheck disable=SC2086 # one argument for each process
	for signal; do kill "-$signal" $workers 2>/dev/null; done
	return 0
}

# Whether the unit's own TimeoutStopSec has passed since the SIGTERM, and allows SIGKILL.
is_overdue() {
	[ "$(property SendSIGKILL "$unit")" = yes ] || return 1
	read_span "$stop_timeout"
	read_clock
	[ "$span_ms" -gt 0 ] && [ $((now_ms - terminated_ms)) -ge "$span_ms" ]
}

# Does for the units in `remaining` what KillMode=control-group would do: SIGTERM once, and SIGKILL after TimeoutStopSec.
# Sets `killed` to a unit that needed the latter.
terminated='' terminated_ms=0 killed=''
stop_workers() {
	for one in $remaining; do
		if contains "$terminated" "$one"; then
			(unit=$one && ask && is_overdue && ! runs_container && signal_workers KILL) && killed=$one
		elif (unit=$one && ask && is_down && leaves_processes && signal_workers TERM CONT); then
			read_clock
			terminated="$terminated $one" terminated_ms=$now_ms
		fi
	done
}
