# Selects the processes that must not survive the stop of a unit with KillMode=process or none. Prints "PID SESSION" for each.
#
# The input is the unit's record, followed by the processes in its cgroup. Times are clock ticks since boot.
#   start MAIN_PID FROM UNTIL    A start of the unit
#   session SESSION              A session that a start has created
#   listens PID                  A process that listens on a TCP or UDP port
#   process PID SESSION STARTED
#
# With scope=main, only the main process is selected. With scope=workers, so is every process in a session that began during a
# start, or that accepts clients. Any other process that detached into a session of its own later is meant to outlive the service, as a login is.

$1 == "start" { main[$2] = 1; from[++starts] = $3; until[starts] = $4 }
$1 == "session" { own[$2] = 1 }
$1 == "listens" { listens[$2] = 1 }
$1 == "process" {
	pids[++count] = $2
	session[$2] = $3
	if (!($3 in began) || $4 < began[$3]) began[$3] = $4
	if ($2 in main || $2 in listens) own[$3] = 1
}

END {
	for (id in began) for (i = 1; i <= starts; i++) if (began[id] >= from[i] && began[id] <= until[i]) own[id] = 1
	for (i = 1; i <= count; i++)
		if (pids[i] in main || (scope == "workers" && session[pids[i]] in own)) print pids[i], session[pids[i]]
}
