# shellcheck shell=sh
# What the agent remembers on this node, and its background jobs. Markers are empty files, so that they work on a full disk.
#
# Markers in $disk_dir survive a power cut:
#   sole       This server has acknowledged transactions without a standby, and may hold their only copy.
#   following  The data is an earlier state of that of the node in the link `source`, so the server may stream from it.
#   rewinding  pg_rewind has begun to change the data, which is unusable until it finishes.
#   rewound    pg_rewind has finished, but the server has not reached a consistent state yet.
#   replacing  A complete copy is being swapped in.
#   restoring  An operator has restored a backup, whose recovery target applies until it is promoted or follows the primary.
#   overridden An operator has overridden quorum, and the other node has not confirmed this node's status since.
# Flags in $run_dir last until the next boot:
#   offline    The instance counts as started, but its server is deliberately not running.
#   sync       Commits wait for the standbys that it lists.
#   hung       The primary has stopped responding, so the standby is preferred.
#   unresponsive   The standby has stopped responding, so it is killed without a shutdown.
#   unrecoverable  The WAL mixes two histories, or a database is lost, so the server cannot start.
#   compared   The WAL has been compared with that of the other node.
#   copies     One line for each complete copy since this node was last a working standby.
#   no-room    A copy has filled the disk beside the old data.
#   accepting  pg_hba.conf has admitted network clients since the start, here or on the primary.
#   rejecting  It admits none here now.
#   bad-config The server runs with its previous settings, because postgresql.conf has an error.
#   replaced   The data is not what this agent last saw here.
#   no-resume  The next start is that of a standby, even after a graceful shutdown.
#   promoted   The cluster, not an operator, has promoted the running server.

disk_dir=/var/lib/pgsql/systole-$name
run_dir=$state_dir/pgsql-$name

is_marked() {
	[ -e "$disk_dir/$1" ]
}

make_disk_dir() {
	[ -d "$disk_dir" ] || mkdir -p "$disk_dir"
}

mark() {
	is_marked "$1" || { make_disk_dir && true >"$disk_dir/$1"; } || return
	sync -d "$disk_dir/$1" "$disk_dir" "${disk_dir%/*}"
}

unmark() {
	for marker; do
		! is_marked "$marker" || { rm "$disk_dir/$marker" && sync -d "$disk_dir"; } || return
	done
}

has_flag() {
	[ -e "$run_dir/$1" ]
}

# set_flag NAME [TEXT]
set_flag() {
	if [ $# = 1 ]; then true; else echo "$2"; fi >"$run_dir/$1"
}

clear_flag() {
	for flag; do
		! has_flag "$flag" || rm -f "$run_dir/$flag"
	done
}

# is_unchanged NAME VALUE SECONDS: whether all calls with this name have had the same value for that long.
is_unchanged() {
	read_clock
	if read -r since previous 2>/dev/null <"$run_dir/$1" && [ "$previous" = "$2" ]; then
		[ $((now_ms - since)) -ge $(($3 * 1000)) ]
	else
		echo "$now_ms $2" >"$run_dir/$1"
		return 1
	fi
}

# wait_until SECONDS COMMAND...: fails if the command has not succeeded by then.
wait_until() {
	poll 0.1 "$@"
}

# poll INTERVAL SECONDS COMMAND...
poll() {
	read_clock
	poll_interval=$1 poll_end_ms=$((now_ms + $2 * 1000))
	shift 2
	# These are arguments, because the command may call this function too.
	set -- "$poll_interval" "$poll_end_ms" "$@"
	until run_after_second "$@"; do
		read_clock
		[ "$now_ms" -lt "$2" ] || return 1
		sleep "$1"
	done
}

run_after_second() {
	shift 2
	"$@"
}

# start_job ACTION: runs an internal action of this agent in the background, unless it is still running.
start_job() {
	! is_alive "$run_dir/$1.pid" || return 0
	clear_flag "$1.out"
	start_background "$run_dir/$1.pid" "$run_dir/$1.out" "$0" "$1"
}

# Every job can be interrupted at any point, as by a power cut.
stop_jobs() {
	for job; do
		if is_alive "$run_dir/$job.pid"; then
			kill -KILL "$pid" "-$pid" 2>/dev/null
			wait_until 10 has_group_exited "$pid" || return
		fi
		clear_flag "$job.pid" "$job.out"
	done
}

has_group_exited() {
	! grep -qsE "\) [^Z] [0-9]+ $1 " /proc/[0-9]*/stat
}

# Monitors run in the daemon's cgroup. A job that they start moves to the cgroup of the start action, with the server that it starts.
remember_cgroup() {
	sed -n 's/^0:://p' /proc/self/cgroup >"$run_dir/cgroup"
}

enter_cgroup() {
	read -r cgroup 2>/dev/null <"$run_dir/cgroup" && [ -w "/sys/fs/cgroup$cgroup/cgroup.procs" ] || return 0
	echo $$ >"/sys/fs/cgroup$cgroup/cgroup.procs"
}
