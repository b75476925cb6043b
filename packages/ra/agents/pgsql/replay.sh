# shellcheck shell=sh
# Judges a standby by the WAL that it has replayed, removes what holds replay back, and finishes replay before a promotion.

# A standby that takes longer to replay what it has received is not in sync.
replay_lag_s=15
# Before a promotion, replay that is idle for this long has found WAL that it cannot read.
replay_idle_s=2
wal_page_bytes=8192 wal_page_header_bytes=40

replay_columns="coalesce(pg_last_wal_replay_lsn(), '0/0') - '0/0', coalesce(pg_last_wal_receive_lsn(), '0/0') - '0/0',
	coalesce((SELECT CASE WHEN pg_is_wal_replay_paused() THEN 'paused' WHEN wait_event = 'RecoveryApplyDelay' THEN 'delayed'
		WHEN wait_event IN ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval') THEN 'idle'
		WHEN wait_event LIKE 'RecoveryConflict%' OR wait_event_type IN ('Lock', 'BufferPin') THEN 'blocked' END
		FROM pg_stat_activity WHERE backend_type = 'startup' AND pg_is_in_recovery()), 'busy'),
	concat(current_setting('recovery_target'), current_setting('recovery_target_lsn'), current_setting('recovery_target_name'),
		current_setting('recovery_target_time'), current_setting('recovery_target_xid')) <> ''"

# read_replay_row COLUMN...: sets `replayed`, `flushed`, `activity` and `has_target`.
read_replay_row() {
	replayed=$1 flushed=$2 activity=$3 has_target=$4
}

query_replay() {
	row=$(sql_if_full 3 "SELECT $replay_columns") || return
	# shellcheck disable=SC2086 # one argument for each column
	read_replay_row $row
}

# has_reached POSITION: a primary may send the first pages of a record and fail. Nothing in that record was acknowledged.
has_reached() {
	[ "$replayed" -ge "$1" ] || { [ "$activity" = idle ] && [ $(($1 % wal_page_bytes)) -le $wal_page_header_bytes ]; }
}

# Sets `backlog`, from the time since the standby received a position that it has still not replayed.
measure_backlog() {
	if ! read -r _ goal 2>/dev/null <"$run_dir/backlog" || has_reached "$goal"; then
		clear_flag backlog
		goal=$flushed
	fi
	if has_reached "$flushed"; then
		backlog=none
		clear_flag backlog
	elif ! is_unchanged backlog "$goal" $replay_lag_s; then
		backlog=recent
	elif is_unchanged replayed "$goal $replayed" $((recovery_stall_s - replay_lag_s)); then
		backlog=stalled
	else
		backlog=old
	fi
}

# Sets `replay_state`, `replay_lag` and `replay_cause` for the replication report.
judge_replay() {
	measure_backlog
	decide_replay "$activity" "$backlog"
	[ "$backlog" = none ] || replay_lag=$((flushed - replayed))B
	case $verdict in
	paused) replay_state=broken replay_cause="WAL replay is paused; see $logfile, or run \"SELECT pg_wal_replay_resume()\" on $self" ;;
	stuck) replay_state=broken replay_cause="WAL replay is stuck; see $logfile" ;;
	blocked) replay_state=catching-up replay_cause='WAL replay is waiting for a query on the standby' ;;
	behind) replay_state=catching-up replay_cause="WAL replay is more than $replay_lag_s s behind" ;;
	esac
}

# Sets `restart_cause` if the standby cannot replay all WAL without a restart.
has_wrong_settings() {
	if [ "$has_target" = t ] && ! is_marked restoring; then
		restart_cause='it has a leftover recovery target'
	elif has_limit too-low; then
		restart_cause='the primary has raised max_connections or a similar setting'
	else
		return 1
	fi
}

needs_restart() {
	has_wrong_settings || { has_limit too-high && restart_cause='the primary has lowered max_connections or a similar setting'; }
}

# Runs in the background job.
repair_replay() {
	! has_flag offline && is_running && is_standby && query_replay || return 0
	if needs_restart; then
		note "restarting the standby, because $restart_cause"
		set_flag offline && stop_server && go_online
	elif [ "$activity" = delayed ]; then
		reload_settings
	fi
}

cancel_queries() {
	note 'terminating the sessions that block WAL replay'
	sql_if_full 3 "SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE backend_type = 'client backend' AND xact_start IS NOT NULL AND pid <> pg_backend_pid()" >/dev/null
}

# Sets `verdict` to the next step of `finish_replay`.
choose_replay_step() {
	[ "$flushed" -le "$goal" ] || goal=$flushed
	restart_cause='WAL replay has stopped before the end of the received WAL'
	if has_wrong_settings; then settings_state=wrong; elif is_marked restoring; then settings_state=restore; else settings_state=right; fi
	if has_reached "$goal"; then
		backlog=none
	elif is_unchanged replayed "$postmaster $activity $replayed" "$replay_idle_s"; then
		backlog=stalled
	else
		backlog=recent
	fi
	decide_promotion "$settings_state" "$activity" "$backlog" "$attempt"
}

# Waits until the standby has replayed all the WAL that it has received. Otherwise sets `obstacle`.
finish_replay() {
	goal=0 attempt=first
	clear_flag replayed
	while :; do
		if ! is_running; then
			obstacle="the server has exited: $(exit_cause FATAL)"
			has_limit too-low && start_server || return
			continue
		elif query_replay; then
			choose_replay_step
		elif [ "$goal" = 0 ]; then
			# A server that is still starting has no recovery target, and replays all its WAL before it ends recovery.
			return 0
		else
			verdict='wait'
		fi
		case $verdict in
		promote) return 0 ;;
		unpause) sql_if_full 3 'SELECT pg_wal_replay_resume()' >/dev/null ;;
		reload) reload_settings ;;
		cancel-queries) cancel_queries ;;
		restart)
			note "restarting the standby before its promotion, because $restart_cause"
			attempt=restarted
			{ stop_server && start_server; } || { obstacle="the server did not restart: $(exit_cause FATAL)" && return 1; }
			;;
		refuse)
			# An operator has accepted the loss.
			[ "$own_status" != FORCED ] || return 0
			set_status "$self" DISCONNECT
			obstacle="it cannot replay the last $((goal - replayed)) bytes of the WAL that it has received; see $logfile"
			return 1
			;;
		esac
		! is_recovery_hung || { obstacle="WAL replay has made no progress for $recovery_stall_s s" && return 1; }
		sleep 0.05
	done
}
