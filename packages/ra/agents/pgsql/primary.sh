# shellcheck shell=sh
# Switches the primary between synchronous replication and running alone. The standby leaves the set of current nodes before commits
# stop waiting for it, and enters the set after they wait again.

# A standby reports its position every second. One that has been silent for this long no longer holds up commits.
standby_silence_s=5
# WAL that cannot be flushed for this long means that the disk is hung.
wal_stall_s=30
# A new standby that has more WAL than this to replay reports for itself when it is in sync.
replay_lag_bytes=16777216

primary_query="SELECT current_setting('config_file') = '$settings', nullif(replace(current_setting('synchronous_standby_names'), ' ', ''), ''),
	pg_current_wal_flush_lsn(), EXISTS (SELECT FROM pg_stat_activity WHERE lower(wait_event) IN ('walwrite', 'walsync')),
	s.slot_name IS NOT NULL AND s.wal_status IS DISTINCT FROM 'lost', s.active_pid, r.state, r.sync_state, r.flush_lsn, extract(epoch FROM r.reply_time),
	r.flush_lsn - r.replay_lsn < $replay_lag_bytes, (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend') >
		current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
	FROM (SELECT) AS one LEFT JOIN pg_replication_slots s ON s.slot_name = '$slot' LEFT JOIN pg_stat_replication r ON r.pid = s.active_pid"

read_primary_row() {
	read -r has_own_settings standby_names wal_end is_flushing has_slot sender sender_state sync_state standby_end replied_at is_replaying \
		has_only_reserve <<END
$row
END
}

query_primary() {
	row=$(sql_if_full 3 "$primary_query") && read_primary_row
}

is_wal_stuck() {
	[ "$is_flushing" = t ] || { clear_flag wal && return 1; }
	is_unchanged wal "$wal_end" $wal_stall_s
}

drop_slot() {
	sql_if_full 3 "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '$slot' AND NOT active" >/dev/null
}

create_slot() {
	sql_if_full 3 "SELECT pg_create_physical_replication_slot('$slot', true)
		WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '$slot')" >/dev/null
}

# Succeeds only if the other node can no longer be promoted.
exclude_peer() {
	read_statuses || return
	! is_marked sole || is_current "$peer_status" || return 0
	is_node_bound "$peer" || return
	if is_current "$peer_status" || [ "$peer_status" = none ]; then
		set_score "$peer"
		set_status "$peer" DISCONNECT || return
		report_replication catching-up '' "waiting for it to connect to $self" "$peer"
	else
		# An earlier attempt may not have reached the other node. Changes arrive in order, so a new one confirms it.
		crm_attribute -N "$self" -l forever -n "$name-alone-since" -v "$(date -u +%FT%T.%NZ)" || return
	fi
	is_node_bound "$peer" && read_statuses && ! is_current "$peer_status"
}

is_strict() {
	is_true "${OCF_RESKEY_strict_sync:-}"
}

is_waiting_for_standby() {
	has_flag sync || is_strict
}

# With strict_sync, commits keep waiting. The standby is excluded all the same, so that it can be rebuilt, and the parameter changed at any time.
run_alone() {
	exclude_peer && mark sole && stop_jobs barrier || return
	discard_receipt
	! has_flag sync || is_strict || note "commits no longer wait for $peer"
	clear_flag sync
	reload_settings
}

# The checkpointer is the process that makes commits wait, and it has read the new setting once it has completed a checkpoint.
# Every commit that did not wait lies before the position that this job prints.
agent_barrier() {
	sql_if_full 0 CHECKPOINT && sql_if_full 0 'SELECT pg_current_wal_flush_lsn()'
}

has_passed_barrier() {
	query_primary && [ "$standby_names $sync_state" = "\"$peer\" sync" ] && [ "$standby_end" != - ] || return
	barrier=$(grep -sxE '[0-9A-F]+/[0-9A-F]+' "$run_dir/barrier.out") || { start_job barrier && return 1; }
	[ "$(position "$standby_end")" -ge "$(position "$barrier")" ]
}

# If it takes longer, the next monitor continues.
admit_peer() {
	has_flag sync || { stop_jobs barrier && set_flag sync && reload_settings; } || return
	wait_until 1 has_passed_barrier && unmark sole && set_status "$peer" 'STREAMING|SYNC' || return
	stop_jobs barrier
	# Only its own monitor knows whether it deserves more. Two impaired servers would otherwise take turns without end.
	set_score "$peer" $last_resort_score
	[ "$is_replaying" != t ] || report_replication in-sync '' '' "$peer"
	note "$peer is a synchronous standby, and may be promoted"
}

is_streaming() {
	[ "$sender_state" = streaming ]
}

has_reconnected() {
	query_primary && is_streaming
}

# Records how far the synchronous standby has flushed. If a later primary lacks a commit before that position, it has lost data.
record_confirmed() {
	[ "$sync_state" = sync ] && [ "$standby_end" != - ] || return 0
	confirmed=$(position "$standby_end")
	[ "$(readlink "$disk_dir/confirmed")" = "$confirmed" ] || ln -sfn "$confirmed" "$disk_dir/confirmed"
	write_receipt "$confirmed"
}

# Acts on the row of `primary_query`.
supervise_standby() {
	[ "$has_slot" = t ] || { drop_slot && create_slot; }
	if [ "$sender" != - ] && is_unchanged reply "$sender $replied_at" $standby_silence_s; then
		# The standby cannot reconnect while the old connection holds the slot.
		kill -TERM "$sender" && kill -CONT "$sender"
		sender_state=-
	elif has_flag sync && ! is_streaming; then
		wait_until 1 has_reconnected
	fi
	mode=alone expected_names=-
	! has_flag sync || mode=sync
	! is_waiting_for_standby || expected_names="\"$peer\""
	[ "$standby_names" = "$expected_names" ] && setting=expected || setting=unexpected
	is_streaming && stream=streaming || stream=absent
	decide_supervision "$peer_status" $mode "$setting" "$stream"
	case $verdict in
	run-alone) run_alone ;;
	admit) admit_peer || return 0 ;;
	esac
}

# pg_rewind on the other node cannot see the new timeline before its first checkpoint.
agent_checkpoint() {
	sql_if_full 0 CHECKPOINT
}

has_left_recovery() {
	! is_standby && [ "$(sql 3 'SELECT pg_is_in_recovery()' replication=database 2>/dev/null)" = f ]
}

request_promotion() {
	! is_standby || as_owner "$pgctl" promote -s -W -D "$data" 2>/dev/null
}

# Waits for as long as the server is replaying WAL.
promote_server() {
	# The request is refused until crash recovery has finished.
	until wait_until 1 request_promotion; do
		is_running && ! is_recovery_hung || return
	done
	until wait_until 1 has_left_recovery; do
		is_running && ! is_recovery_hung || return
		! query_replay || [ "$activity" != blocked ] || cancel_queries
		# The monitor reports why it cannot log in.
		is_standby || [ -n "$(startup_process)" ] || break
	done
}
