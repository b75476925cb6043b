# shellcheck shell=sh
# The OCF actions. None of them waits for a rewind or a copy, which run in the background.

is_node_list_valid() {
	# shellcheck disable=SC2086 # one argument for each node
	set -- ${OCF_RESKEY_node_list:-}
	[ $# -ge 2 ] || return
	for listed; do shift && ! is_listed "$listed" "$*" || return; done
}

agent_validate() {
	if ! is_node_list_valid; then
		reason "node_list must name at least two nodes, and each only once"
	elif [ -z "${OCF_RESKEY_master_ip:-}" ]; then
		reason "master_ip must be the floating IP address of the primary"
	elif ! is_number "$port"; then
		reason "pgport must be a number"
	else
		case $data:$pgctl in /?*:/?*) return "$OCF_SUCCESS" ;; esac
		reason "pgdata and pgctl must be absolute paths"
	fi
	return "$OCF_ERR_CONFIGURED"
}

fail() {
	reason "$*"
	return "$OCF_ERR_GENERIC"
}

start_or_await_promotion() {
	if may_resume && is_config_valid; then set_flag offline; else start_server; fi
}

agent_start() {
	agent_validate || return
	read_statuses || fail "cannot read the replication status from the cluster" || return
	remember_cgroup
	check_directories
	if ! has_flag offline && ! is_running; then
		if ! has_usable_data || [ "$own_status" = REJOIN ]; then
			set_flag offline
			publish_shared_wal
		elif ! { check_record && { publish_shared_wal; start_or_await_promotion; }; }; then
			set_score "$self"
			abandon_recovery || fail "the server did not start: $(exit_cause FATAL)" || return
			set_flag offline
		fi
	fi
	[ "$own_status" != 'STREAMING|SYNC' ] || has_flag replaced || publish_checkpoint
	compare_after_boot || fail "cannot record that $peer has newer data" || return
	tend_standby
	return "$OCF_SUCCESS"
}

# The promotion score stays, so that a primary that is restarted in place is promoted again.
agent_stop() {
	stop_instance follow barrier checkpoint report || fail "cannot kill the processes of the server" || return
	# Output that cannot be parsed ends only the subshell. A failed stop would get the node fenced.
	(! has_usable_data || { update_record && remember_tablespaces; })
	clear_flag offline promoted copy-after copies accepting rejecting resume-wait limits unrecoverable
	withdraw_report
	report_replication ''
	withdraw_attribute candidate
	withdraw_attribute checkpoint
	return "$OCF_SUCCESS"
}

# Whether the monitor has found this server streaming from a primary that waits for another standby.
is_asynchronous() {
	[ "$own_status $peer_status" = 'DISCONNECT LATEST' ] && is_number "${sent_end:-}" && ! ${needs_repair:-false} || return
	case "$statuses " in *'=STREAMING|SYNC '*) ;; *) return 1 ;; esac
	! has_flag replaced && ! is_marked restoring && is_following && ! is_alive "$run_dir/follow.pid"
}

# Each change of a report is replicated, so the lag is rounded down to a power of two, and omitted below 1 MiB.
report_asynchronous() {
	lag='' step=1048576
	while [ $step -le $((sent_end - replayed)) ]; do lag=$step step=$((step * 2)); done
	[ "${lag:-0}" -lt $replay_lag_bytes ] || replay_state=${replay_state:-catching-up}
	[ -n "${replay_state:-}" ] || clear_flag copies
	! cause=$(database_loss || impairment) || replay_state=broken replay_cause=$cause
	report_replication "${replay_state:-asynchronous}" "${lag:+${lag}B}" "${replay_cause:-}"
}

# Updates the score and the report of an unpromoted instance, and starts the job unless it is a working standby.
tend_standby() {
	if is_current "$own_status" && ! has_flag offline; then
		# It has all the WAL that it needs to become consistent.
		unmark rewound
		update_record
	fi
	[ "$own_status" != 'STREAMING|SYNC' ] || clear_flag hung copy-after copies
	if is_eligible; then
		! cause=$(database_loss) || replay_state=broken replay_cause=$cause
		offer_promotion
		report_replication "${replay_state:-in-sync}" "${replay_lag:-}" "${replay_cause:-}"
		has_flag offline || ${needs_repair:-false} || { [ "$own_status" = 'STREAMING|SYNC' ] && ! is_following; } || return 0
	elif is_asynchronous; then
		set_score "$self"
		clear_flag hung copy-after
		discard_incoming
		report_asynchronous
		return
	else
		set_score "$self"
		# The job may take half a minute to find the cause, and a replica without a report counts as healthy.
		read_condition "$self"
		case $condition in none | asynchronous) report_replication catching-up '' "it is not streaming from $peer yet" ;; esac
		[ "$verdict $own_status" != 'unreliable STREAMING|SYNC' ] || publish_checkpoint
	fi
	[ "$action" = monitor ] && is_probe && return
	start_job follow
}

monitor_standby() {
	# Replay would write to the wrong disk. After the restart, the server stays stopped.
	[ -z "$storage_problem" ] || { set_score "$self"; fail "$storage_problem"; return; }
	# A receiver that hangs does not apply its own timeout.
	check_server "SELECT $replay_columns, EXISTS (SELECT FROM $own_slots),
		(SELECT latest_end_lsn - '0/0' FROM pg_stat_wal_receiver WHERE status = 'streaming'
			AND (now() - last_msg_receipt_time < 1.5 * nullif(current_setting('wal_receiver_timeout')::interval, '0')) IS NOT FALSE)"
	health=$?
	if [ $health = 2 ] && ! has_flag offline; then
		is_stopping || set_flag unresponsive
		fail "$(disk_problem || echo "$problem")"
		return
	fi
	if [ $health = 0 ] && ! has_flag offline; then
		unmark rewound
		clear_flag unresponsive
		# shellcheck disable=SC2086 # one argument for each column
		set -- $row
		read_replay_row "$@"
		has_slots=$5 sent_end=$6
		judge_replay
		check_admission
		! cause=$(impairment) || replay_state=broken replay_cause=$cause
		! { needs_restart || [ "$activity" = delayed ]; } || needs_repair=true
	fi
	if read_statuses; then
		has_flag offline || check_databases
		if ! is_current "$own_status"; then discard_receipt; elif [ "$own_status" = 'STREAMING|SYNC' ]; then write_receipt "${flushed:-0}"; fi
		# The slots from this server's time as the primary would retain WAL.
		[ "${has_slots:-}" != t ] || { [ "$own_status" != 'STREAMING|SYNC' ] && ! is_asynchronous; } || drop_slots
		tend_standby
	fi
	cause=$(degradation) || return "$OCF_SUCCESS"
	reason "$cause"
	return "$OCF_DEGRADED"
}

monitor_primary() {
	check_server "$primary_query"
	health=$?
	if [ $health = 0 ]; then
		read_primary_row
		[ "$has_only_reserve" != t ] || is_full=true
		! is_wal_stuck || health=2 problem="the server has not been able to write its WAL for $wal_stall_s s"
	fi
	if [ $health = 2 ]; then
		is_stopping || set_flag hung
		reason "$(disk_problem || echo "$problem")"
		return "$OCF_FAILED_PROMOTED"
	fi
	clear_flag hung
	update_record
	if has_flag replaced && has_flag promoted; then
		reason "$data was replaced outside the cluster"
		return "$OCF_FAILED_PROMOTED"
	elif ! has_flag promoted || { [ $health = 0 ] && [ "$has_own_settings" != t ]; }; then
		# Its commits may not have waited for the standby.
		! has_flag promoted || exclude_others
		reason "the server was started or promoted outside the cluster"
		return "$OCF_FAILED_PROMOTED"
	fi
	[ $health != 0 ] || { check_admission && record_confirmed; track_databases; }
	if read_statuses; then
		# The running primary has every acknowledged transaction, whatever has been written to its status.
		[ "$own_status" = LATEST ] || { exclude_others && set_status "$self" LATEST; }
		offer_promotion
		is_status_reliable
		[ $health != 0 ] || is_probe || supervise_standbys ||
			health=1 problem="commits are waiting until ${awaited:-$peer} responds or has been fenced"
	fi
	[ $health != 0 ] || ! is_strict || has_streaming_standby ||
		health=1 problem="commits are waiting for $(in_words "$others" or), because strict_sync is set"
	cause=$(degradation) || { [ $health != 0 ] && cause=$problem; } || return "$OCF_RUNNING_PROMOTED"
	if is_failing_clients; then unavailable "$cause"; else reason "$cause"; fi
	return "$OCF_DEGRADED_PROMOTED"
}

agent_monitor() {
	request_report
	check_directories
	if ! has_flag offline && is_running; then
		if is_standby; then monitor_standby; else monitor_primary; fi
	elif has_flag offline || { ! is_probe && abandon_recovery && set_flag offline; }; then
		! read_statuses || tend_standby
		return "$OCF_SUCCESS"
	elif is_probe; then
		return "$OCF_NOT_RUNNING"
	else
		reason "the server has exited: $(exit_cause PANIC)"
		return "$OCF_NOT_RUNNING"
	fi
}

# Everything that can fail comes before the other nodes are excluded, so that one can still be promoted instead. Sets `obstacle`.
prepare_promotion() {
	clear_flag offline hung
	if is_running; then
		finish_replay
	elif may_resume; then
		resume_server || { set_flag no-resume && obstacle="the server did not start: $(exit_cause FATAL)" && return 1; }
	else
		start_server || { obstacle="the server did not start: $(exit_cause FATAL)" && return 1; }
		finish_replay
	fi || return
	check_databases || { obstacle=$damage && return 1; }
}

agent_promote() {
	! { has_flag promoted && is_running && ! is_standby; } || return "$OCF_SUCCESS"
	stop_jobs follow && read_statuses || fail "cannot read the replication status from the cluster" || return
	# The job may have been restarting the standby.
	! is_running || [ "$server_status" != stopping ] || stop_server
	check_directories
	is_running || ! has_usable_data || check_record || fail "cannot update the markers in $disk_dir" || return
	! is_rolled_back || give_way || fail "cannot record that $peer has newer data" || return
	if ! is_eligible || ! prepare_promotion; then
		set_score "$self"
		fail "$self cannot be promoted, because $obstacle"
		return
	fi
	# The slots keep the WAL that the other nodes need for a rewind. If the server refuses connections, the monitor creates them.
	create_slots &
	{ withdraw_attribute shared-wal; begin_inventory; } &
	is_promoting=true
	wait_until 30 exclude_others || fail "cannot confirm that $peer will not be promoted too" || return
	reset_record && unmark following overridden && mark sole && set_status "$self" LATEST && clear_flag sync && reload_settings ||
		fail "cannot record the promotion: $(full_disk "$disk_dir" || echo "see the cluster's log")" || return
	discard_incoming
	wait
	set_flag promoted
	promote_server || fail "the promotion failed: $(exit_cause FATAL)" || return
	! is_marked restoring || { unmark restoring && reload_settings; }
	# A database that is still lost when this server becomes a standby again is detected again.
	[ ! -L "$loss_record" ] || rm -f "$loss_record"
	[ ! -L "$file_loss_record" ] || rm -f "$file_loss_record"
	start_job checkpoint
	offer_promotion
	report_replication ''
	publish data-end ''
	return "$OCF_SUCCESS"
}

# The server restarts as a standby in the background, so that the promotion of the other node does not wait for it.
agent_demote() {
	is_running && was_running=true || was_running=false
	! { $was_running && is_standby && ! has_flag promoted; } || return "$OCF_SUCCESS"
	stop_instance follow barrier checkpoint report || fail "cannot kill the processes of the server" || return
	update_record
	clear_flag promoted
	publish checkpoint-failed ''
	if has_flag hung; then
		! read_statuses || update_score
	elif $was_running; then
		set_flag offline
		! is_listed "$self" "${OCF_RESKEY_CRM_meta_notify_stop_uname:-}" || return "$OCF_SUCCESS"
		! has_other_node "${OCF_RESKEY_CRM_meta_notify_promote_uname:-}" || set_flag no-resume
		start_job follow
	fi
	return "$OCF_SUCCESS"
}

prepare_demotion() {
	for target in ${OCF_RESKEY_CRM_meta_notify_promote_uname:-}; do
		[ "$target" = "$self" ] || hand_over "$target" || return
	done
	# Clients are still served during this checkpoint, and it shortens the one at shutdown. On a full disk, it would crash the server.
	disk_problem >/dev/null || sql_if_full 20 CHECKPOINT
}

# Most notifications only save time: without them, the next monitor has the same effect. A switchover to an asynchronous standby needs one.
agent_notify() {
	event=${OCF_RESKEY_CRM_meta_notify_type:-}-${OCF_RESKEY_CRM_meta_notify_operation:-}
	if ! has_flag promoted; then
		has_flag offline || is_running || return "$OCF_SUCCESS"
		case $event in
		post-promote) ! read_statuses || { check_directories; tend_standby; } ;;
		pre-promote)
			# The primary may have been restored while this standby kept running.
			! has_other_node "${OCF_RESKEY_CRM_meta_notify_promote_uname:-}" || ! read_own_status ||
				[ "$own_status" != 'STREAMING|SYNC' ] || publish_shared_wal
			;;
		esac
	elif has_flag hung || ! is_running; then
		:
	elif is_listed "$self" "${OCF_RESKEY_CRM_meta_notify_demote_uname:-}"; then
		[ "$event" != pre-demote ] || prepare_demotion
	else
		case $event in *-stop) release_stopping "${OCF_RESKEY_CRM_meta_notify_stop_uname:-}" ;; esac
	fi
	return "$OCF_SUCCESS"
}

# Applies node_list, strict_sync and require_tls. The standbys reconnect to their new slots immediately.
agent_reload_agent() {
	! has_flag promoted || ! is_running || create_slots
	has_flag offline || ! is_running || reload_settings || fail "cannot write $settings"
}

# Prints why this node cannot have an instance. A server that runs here anyway belongs to someone else.
unsuitability() {
	if [ -n "$peer" ] && ! is_listed "$self" "$OCF_RESKEY_node_list"; then
		echo "$self is not in node_list"
	elif [ -z "$owner_uid" ]; then
		echo "the user $owner does not exist; install PostgreSQL, or set pgdba"
	# The programs may be missing during an update, while the server keeps running.
	elif [ ! -x "$pgctl" ] && { [ "$action" = start ] || [ ! -d "$run_dir" ]; }; then
		echo "$pgctl does not exist; install PostgreSQL, or set pgctl"
	else
		return 1
	fi
}

action=$1 storage_state=intact storage_problem='' is_in_use=true
read_clock
action_began_ms=$now_ms
case $action in
start | stop | status | monitor | restart | promote | demote | notify | reload-agent | follow | barrier | checkpoint | report)
	read_owner
	describe_primary
	if cause=$(unsuitability); then
		[ "$action" != stop ] || exit "$OCF_SUCCESS"
		reason "$cause"
		exit "$OCF_ERR_INSTALLED"
	fi
	[ -d "$run_dir" ] || install -d -m 755 "$run_dir" || exit "$OCF_ERR_GENERIC"
	;;
esac
run "$action" 'promote demote notify reload-agent follow barrier checkpoint report'
