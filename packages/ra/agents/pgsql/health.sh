# shellcheck shell=sh
# Distinguishes a hung server from one that is overloaded or recovering, which a restart would only harm.

# Recovery that uses no CPU time for this long is hung.
recovery_stall_s=60

process_state() {
	sed 's/.*) \(.\).*/\1/' "/proc/$1/stat" 2>/dev/null
}

# Changes whenever the process has been scheduled.
context_switches() {
	grep -s ctxt_switches "/proc/$1/status" | tr -dc '0-9\n' | xargs
}

# cpu_ticks PID...: includes their children that have exited.
cpu_ticks() {
	for process; do cat "/proc/$process/stat"; done 2>/dev/null | sed 's/.*) //' | awk '{ sum += $12 + $13 + $14 + $15 } END { print sum + 0 }'
}

# Prints the ID of the process that replays the WAL, if there is one.
startup_process() {
	processes_titled startup
}

# At the end of recovery, the process that replays the WAL sleeps until the checkpointer has finished.
is_recovery_hung() {
	work=$(for process in $(processes_titled '(startup|checkpointer performing)'); do echo "$process" && context_switches "$process"; done | xargs)
	is_unchanged recovery "$postmaster $work" $recovery_stall_s
}

# check_server QUERY: sets `row`, or else `problem`. Returns 0 for an answer, 1 if the server is alive, and 2 if it has failed.
check_server() {
	problem='' is_only_local=false is_full=false
	if [ "$server_status" = stopping ]; then
		problem='the server was told to shut down outside the cluster'
		return 2
	fi
	row=$(sql 3 "$1" 2>"$run_dir/error")
	case $? in
	0) ;;
	124 | 137) check_slow_server "$1" || return ;;
	*) check_refusing_server "$1" || return ;;
	esac
	clear_flag recovery
}

# shellcheck disable=SC2046 # one argument for each process
check_slow_server() {
	problem='the server does not respond to queries'
	case $(process_state "$postmaster") in T | t) return 2 ;; esac
	switches=$(context_switches "$postmaster")
	row=$(sql 7 "$1") && return
	# A postmaster that is merely slow has at least woken up for the connection, or is waiting for a CPU.
	[ "$(context_switches "$postmaster")" != "$switches" ] || [ "$(process_state "$postmaster")" = R ] || return 2
	ticks=$(cpu_ticks $(server_processes))
	row=$(sql 20 "$1") && return
	if [ -n "$(processes_titled "$owner postgres .local. .*waiting")" ]; then
		problem='the server is blocked: a session has held a lock on a system catalog for 30 s'
		return 1
	fi
	# One percent of a CPU is more than an idle server uses.
	[ $(($(cpu_ticks $(server_processes)) - ticks)) -ge 20 ] || return 2
	problem='the server is overloaded: it is working, but has not answered a query for 30 s'
	return 1
}

full_query="SELECT count(*) >= current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int AS is_full
	FROM pg_stat_activity WHERE backend_type = 'client backend'"

check_refusing_server() {
	problem=$(client_error "$run_dir/error")
	# As in sql_if_full. The server's messages may be translated, so only those of the client are read.
	if row=$(sql 3 "$1" replication=database 2>/dev/null); then
		[ "$(sql 3 "$full_query" replication=database 2>/dev/null)" != t ] || is_full=true
		return 0
	fi
	as_owner "$bin/pg_isready" -q -t 10 -h "${OCF_RESKEY_socketdir:-$socket_dir}" -p "$port" -d postgres
	case $? in
	0) problem="the monitor cannot log in: $problem" is_only_local=true ;;
	1)
		problem='the server is in recovery and does not accept connections yet'
		! is_recovery_hung || { problem="recovery has made no progress for $recovery_stall_s s" && return 2; }
		;;
	*)
		# A postmaster that has only just been launched has no socket yet.
		is_running || return 2
		# A postmaster that cannot fork sends an error, which pg_isready counts as no response.
		grep -qE 'Is the server running|server closed the connection|timeout expired' "$run_dir/error" ||
			{ problem="the server refuses connections: ${problem#*failed: }" && return 1; }
		! is_unchanged recovery "$postmaster unreachable" 10 || return 2
		;;
	esac
	return 1
}

# Whether any rule admits clients from the network, and no earlier rule rejects all of them. There is no row if the file is not loaded.
# The replication user's rule also names the database "postgres", for pg_rewind.
admission_query="WITH rule AS (SELECT row_number() OVER () AS place, * FROM pg_hba_file_rules)
	SELECT EXISTS (SELECT FROM rule a WHERE type LIKE 'host%' AND auth_method <> 'reject' AND database <> '{replication}'
		AND NOT (database = '{replication,postgres}' AND user_name <> '{all}')
		AND address NOT IN ('127.0.0.1', '::1', 'localhost') AND NOT EXISTS (SELECT FROM rule r
			WHERE r.place < a.place AND r.auth_method = 'reject' AND r.type IN ('host', a.type)
			AND (r.database @> '{all}' OR r.database @> a.database) AND (r.user_name @> '{all}' OR r.user_name @> a.user_name)
			AND CASE WHEN r.address = 'all' THEN true WHEN r.netmask IS NULL THEN r.address = a.address
				WHEN a.netmask IS NULL THEN r.netmask = '0.0.0.0' WHEN family(r.netmask::inet) <> family(a.netmask::inet) THEN false
				ELSE r.netmask::inet <= a.netmask::inet AND a.address::inet & r.netmask::inet = r.address::inet & r.netmask::inet END))
	WHERE NOT EXISTS (SELECT FROM rule WHERE error IS NOT NULL)
		AND (pg_stat_file(current_setting('hba_file'))).modification <= pg_conf_load_time()"

# Notices a pg_hba.conf that has begun to reject all clients. The agent does not know which logins are meant to work, so it tries none.
check_admission() {
	case $(sql 3 "$admission_query" 2>/dev/null) in
	f) ! has_flag accepting || set_flag rejecting ;;
	t)
		clear_flag rejecting
		has_flag accepting || set_flag accepting
		;;
	esac
}

# A standby must admit clients if the primary does, even if it has never done so. Call it after read_statuses.
adopt_admission() {
	has_flag accepting || [ "$peer_status" != LATEST ] || [ "$(attribute "$peer" reboot "$name-admits-clients")" != yes ] || set_flag accepting
}

report_admission() {
	if has_flag accepting && ! has_flag rejecting; then publish admits-clients yes; else publish admits-clients ''; fi
}

# Prints why a running server is of little use to clients, so that the other one is preferred.
impairment() {
	[ -z "$storage_problem" ] || { echo "$storage_problem" && return; }
	disk_problem || { has_flag rejecting && echo 'pg_hba.conf rejects all clients from the network'; } ||
		{ is_standby && full_tablespace; }
}

full_tablespace() {
	for link in "$data"/pg_tblspc/*; do
		[ ! -L "$link" ] || ! full_disk "$(readlink "$link")" || return 0
	done
	return 1
}

# Prints why a running server is degraded.
degradation() {
	! has_flag bad-config || ! is_config_valid || reload_settings
	! has_flag certificate-due || { clear_flag certificate-due && reload_settings; }
	impairment && return
	! ${is_full:-false} || { echo 'the server refuses new clients, because all connections are in use (max_connections)' && return; }
	! has_flag bad-certificate ||
		{ echo 'replication cannot use ssl_cert_file, which is signed with Ed25519 or Ed448; use a certificate that is signed with RSA or ECDSA' && return; }
	# A standby is the server that must work next, so its files are always checked.
	has_flag bad-config || { is_standby && ! is_config_valid; } || return
	echo "$config or a file that it includes has an error, so the server could not be restarted"
}

# Whether a degraded primary is failing its clients. Rules that only exclude local logins, such as the monitor's, do not affect them.
is_failing_clients() {
	[ -z "$problem" ] || $is_only_local || $is_full || return 0
	[ -n "$storage_problem" ] || disk_problem >/dev/null || has_flag rejecting
}

# client_error FILE: prints the cause in the error output of a PostgreSQL client.
client_error() {
	{ grep -m 1 -E 'error: |ERROR: |fatal: ' "$1" || tail -n 1 "$1" | grep . || echo 'timed out'; } | sed -E 's/.*(FATAL|ERROR): +//; s/^[a-z_]+: (error|fatal): //' | cut -c 1-200
}
