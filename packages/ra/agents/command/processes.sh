# shellcheck shell=sh
# Finds and stops all descendants of a command, even those that have left its session and lost their parent.
#
# A cgroup would need systemd or a writable hierarchy. Instead, descendants inherit two tags, and either is enough:
#   secret  An environment variable. A process loses it if it clears its environment or rewrites its title.
#   tag     The limit on file locks, which Linux reports but does not enforce. Only a login through PAM resets it. Any
#           user can read and copy it, so it counts only for root, the service's user and the command's session.
# The children of a tagged process belong to the command as well. That includes the orphans that `subreaper.pl` has
# adopted, which may have lost both tags.

processes=

new_tags() {
	read -r tag </proc/sys/kernel/random/uuid
	tag=$((0x${tag%%-*} | 0x40000000))
	read -r secret </proc/sys/kernel/random/uuid
}

# Sets `processes` to the IDs of the live processes. Those of the previous call are kept, as their parents may be gone.
find_processes() {
	read -r session _ 2>/dev/null <"$pidfile"
	# Reading the environment of a process on hung storage can block, hence the timeout, and a file instead of a pipe.
	timeout -s KILL 1 grep -lsF "SYSTOLE_COMMAND_ID=$secret" /proc/[0-9]*/environ >"$own/matches" 2>/dev/null
	processes=$({
		cat "$own/matches"
		grep -sE "^(Max file locks +$tag |(State|PPid|Uid|NSsid|Threads):)" /proc/[0-9]*/limits /proc/[0-9]*/status
	} | awk -F '[/: \t]+' -v known="$processes" -v uid="$uid" -v session="$session" '
		$4 == "environ" { member[$3] = 1 }
		$4 == "limits" { tagged[$3] = 1 }
		$5 == "PPid" { parent[$3] = $6; count++ }
		$5 == "State" && $6 != "Z" || $5 == "Threads" && $6 > 1 { alive[$3] = 1 }
		($3 in tagged) && ($5 == "Uid" && ($6 == 0 || $6 == uid) || $5 == "NSsid" && $6 == session) { member[$3] = 1 }
		END {
			for (i = split(known, pids, " "); i > 0; i--) member[pids[i]] = 1
			do {
				added = 0
				for (pid in parent) if (!(pid in member) && (parent[pid] in member)) added = member[pid] = 1
			} while (added)
			for (pid in member) if (pid in alive) printf "%s%s", (printed++ ? " " : ""), pid
			exit (count == 0)
		}')
}

# shellcheck disable=SC2086 # one argument for each process
signal_processes() {
	[ -z "$processes" ] || kill "-$1" $processes 2>/dev/null
}

# The subreaper leads the session. It is killed last, so that it adopts any process that was forked after the scan.
kill_processes() {
	for process in $processes; do
		if [ "$process" != "$session" ] || [ "$processes" = "$session" ]; then kill -KILL "$process" 2>/dev/null; fi
	done
}

# stop_processes GRACE_MS: returns when no process is left. If one cannot be killed, the operation times out.
# Sets `has_killed` if the command needed SIGKILL.
has_killed=
stop_processes() {
	read_clock
	kill_at_ms=$((now_ms + $1))
	find_processes || return
	signal_processes TERM
	signal_processes CONT
	while :; do
		find_processes || return
		# A scan misses a process that forks and exits while it runs, so an empty result is confirmed.
		[ -n "$processes" ] || find_processes || return
		[ -n "$processes" ] || return 0
		read_clock
		if [ "$now_ms" -ge $kill_at_ms ]; then
			[ "$processes" = "$session" ] || has_killed=yes
			kill_processes
		fi
		sleep 0.05
	done
}
