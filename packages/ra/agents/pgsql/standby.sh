# shellcheck shell=sh
# The background job that makes this node a streaming standby. Each run makes one attempt and reports the outcome. Monitors repeat it
# until the node is a synchronous or an asynchronous standby, so nothing new begins in maintenance mode.

# A standby that is behind a reachable primary and receives nothing for this long needs WAL that is gone. Until it accepts
# connections, its progress is visible only in whole segments.
stream_stall_s=15 segment_stall_s=30
# A former primary that is not promoted within this time starts as a standby, so that it can be read.
resume_wait_s=60

report_broken() {
	report_replication broken '' "$(disk_problem || echo "$*")"
}

report_held() {
	report_replication broken '' "$1; save what you need from it, then run \"systole service rejoin $service $self\""
}

# report_failure TEXT: adds the last error that a step has written to $run_dir/rebuild.
report_failure() {
	last_line "$run_dir/rebuild"
	is_unchanged failure "$1: $last" 0 || note "$1: $last"
	report_broken "$1: $last"
}

ask_primary() {
	run_sql 10 "$primary replication=true" "$1" 2>"$run_dir/primary-error"
}

record_source() {
	make_disk_dir && ln -sfn "$1" "$disk_dir/source"
}

# Sets `source_node` to the primary whose history this node's was compared with. In a pair, it can only have been the other node.
read_source() {
	source_node=$(readlink "$disk_dir/source") || ! is_pair || { source_node=$peer && record_source "$peer"; } || :
}

is_following() {
	is_marked following && read_source && [ "$source_node" = "$peer" ]
}

detach() {
	! is_marked following || { unmark following && { ! is_running || reload_settings; }; }
}

# Sets `primary_node`, `primary_id`, `primary_timeline` and `primary_end`.
identify_primary() {
	read_statuses && [ "$peer_status" = LATEST ] && identity=$(ask_primary IDENTIFY_SYSTEM) || return
	primary_node=$peer
	read -r primary_id primary_timeline primary_end _ <<END
$identity
END
}

has_found_primary() {
	identify_primary || { sleep 0.3 && return 1; }
}

report_no_primary() {
	if is_eligible; then
		return 0
	elif [ "$peer_status" = LATEST ] && [ "$(attribute "$peer" reboot "master-$name")" != none ]; then
		report_broken "cannot connect to the primary: $(client_error "$run_dir/primary-error")"
	elif has_usable_data && ! is_marked rewound; then
		select_current "$others" || current=$peer
		case $current in *' '*) lost="$(in_words "$current" and) are" ;; *) lost="$current is" ;; esac
		report_broken "there is no primary, and $self is not promoted because $obstacle; if $lost lost permanently, run \"systole service promote $service $self\""
	else
		report_broken "there is no primary, and $obstacle"
	fi
}

# Sets `own_end` once the server has replayed all of its WAL.
has_replayed() {
	own_end=$(sql_if_full 3 "SELECT pg_last_wal_replay_lsn() FROM pg_stat_activity
		WHERE backend_type = 'startup' AND wait_event = 'RecoveryRetrieveRetryInterval'") && [ -n "$own_end" ]
}

# Sets `progress` and `activity`, and `received`, which is empty until the server accepts connections. Only replay is progress: a
# server on the wrong timeline keeps receiving WAL that it cannot use.
read_progress() {
	if query_replay; then
		progress=$replayed received=$((flushed > replayed ? flushed : replayed))
	else
		startup=$(startup_process) received='' activity=busy
		progress=$(grep -saoE '[0-9A-F]{24}' "/proc/$startup/cmdline")
		[ "$(process_state "$startup")" != S ] || activity=idle
	fi
}

# Lets the server stream if its data has not diverged, and rewinds it otherwise.
attach() {
	if ! wait_until 3 has_replayed; then
		read_progress
		if ! is_unchanged replay "$postmaster $progress" "$segment_stall_s"; then
			report_replication catching-up '' 'replaying its own WAL'
		elif [ "$activity" != idle ]; then
			report_broken "its recovery has made no progress for $segment_stall_s s; see $logfile"
		else
			# Some states become consistent only with WAL from the primary.
			copy_primary 'its recovery does not finish'
		fi
		return 1
	fi
	is_ancestor "$(position "$own_end")"
	case $? in
	0) rescue_unarchived_wal && record_source "$primary_node" && mark following && reload_settings ;;
	1) rewind ;;
	*) return 1 ;;
	esac
}

# Prints why the primary cannot make any standby synchronous, and the remedy.
admission_obstacle() {
	[ "$(attribute "$peer" reboot "$name-checkpoint-failed")" = yes ] || return
	remedy="see $logfile there"
	! has_primary_lost_files || remedy="$loss; dump those on $self first, then drop and restore them on $peer"
	echo "it cannot become synchronous, because checkpoints fail on $peer: $remedy"
}

report_streaming() {
	clear_flag hung copy-after
	discard_incoming
	if [ -n "$received" ]; then
		read_record || reset_record
		lag=$(($(position "$primary_end") - progress))
	fi
	read_statuses && ! is_current "$own_status" || return 0
	! cause=$(admission_obstacle) || { report_broken "$cause"; return; }
	[ "${lag:-0}" -gt 0 ] || lag=''
	report_replication catching-up "${lag:+${lag}B}" "streaming from $peer"
}

# Sets `movement`, as decide_progress describes it.
measure_movement() {
	stall_limit_s=$stream_stall_s
	[ -n "$received" ] || stall_limit_s=$segment_stall_s
	if [ "$progress" != "$before" ] || [ "$progress" = "$(position "$primary_end")" ] || is_current "$own_status"; then
		movement=advancing
	elif ! is_unchanged stream "$primary_timeline" "$stall_limit_s"; then
		movement=recent
	elif ! is_unchanged stream "$primary_timeline" "$recovery_stall_s"; then
		movement=old
	else
		movement=stalled
	fi
}

replace_starved_data() {
	[ -z "$received" ] || is_marked rewound || is_ancestor "$received"
	case $? in
	0) copy_primary "it cannot continue from its position in the WAL" ;;
	# This primary has sent what it now lacks.
	1) report_held "$self has transactions that the primary has lost" ;;
	esac
}

watch_stream() {
	read_progress
	before=$progress
	clear_flag stream
	while sleep 0.5 && is_running && identify_primary && is_following; do
		read_progress
		measure_movement
		decide_progress "$movement" "$activity"
		case $verdict in
		wait) continue ;;
		streaming) report_streaming ;;
		starved) replace_starved_data ;;
		stuck) report_broken "WAL replay is stuck; see $logfile" ;;
		held-back) report_broken "WAL replay makes no progress, because it is $activity; see $logfile" ;;
		esac
		return
	done
}

# In a new cluster, the server with the most WAL becomes the first primary. A node without data takes part too.
elect_first_primary() {
	[ -z "$storage_problem" ] || { report_broken "$storage_problem" && return; }
	system_id=empty own_end=0/0
	! has_usable_data || { read_control_file && wait_until 3 has_replayed; } || return
	own_end=$(position "$own_end")
	crm_attribute -N "$self" -l reboot -n "$name-candidate" -v "$system_id:$own_end" || return
	order=second
	for node in $OCF_RESKEY_node_list; do
		[ "$node" != "$self" ] || { order=first && continue; }
		rival=$(attribute "$node" reboot "$name-candidate") || return
		decide_election "$system_id:$own_end" "$rival" "$order"
		[ "$verdict" = win ] || break
	done
	case $verdict in
	wait) report_replication catching-up '' "waiting for $node, to choose the first primary" ;;
	missing) report_broken "$data has no database" ;;
	different) report_broken "$self and $node have different databases; choose one with \"systole service promote $service NODE\"" ;;
	win) reset_record && set_status "$self" LATEST && update_score ;;
	esac
}

# Starts the server of an offline instance. If that fails, the next monitor reports it.
go_online() {
	check_record
	start_server || abandon_recovery || note "the server did not start"
	! has_usable_data || clear_flag offline
}

# A primary that was shut down gracefully stays stopped for a while, because it is usually promoted again.
is_awaiting_promotion() {
	has_flag offline && may_resume && ! is_unchanged resume-wait '' "$resume_wait_s"
}

# "systole service promote" shows it to the operator.
publish_data_end() {
	is_running && data_end=$(sql_if_full 3 "SELECT format('%s (WAL position %s)',
		date_trunc('second', coalesce(pg_last_xact_replay_timestamp(), (pg_control_checkpoint()).checkpoint_time)),
		greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()))") || data_end=''
	publish data-end "$data_end"
}

agent_follow() {
	enter_cgroup
	check_directories
	if [ "$storage_state" = unmounted ] && { is_marked replacing || ! read_statuses || [ "$own_status" != REJOIN ]; }; then
		report_broken "$storage_problem; mount it, or if that disk is lost, run \"systole service rejoin $service $self\""
		return
	fi
	! is_marked replacing || swap_in_copy || return
	read_statuses || return
	! is_awaiting_promotion || return 0
	! has_flag offline || ! has_usable_data || [ "$own_status" = REJOIN ] || go_online
	repair_replay
	if [ "$own_status $peer_status" = 'none none' ]; then
		publish_data_end
		elect_first_primary
	elif is_held; then
		detach
		publish_data_end
		report_held "$self may have acknowledged transactions that $peer lacks"
	elif ! wait_until 3 has_found_primary; then
		publish_data_end
		report_no_primary
	else
		publish data-end ''
		follow_primary
	fi
}

follow_primary() {
	# After a failover, an asynchronous standby can be ahead of the new primary.
	is_following || detach || return
	if is_current "$own_status" && { has_flag replaced || ! has_usable_data; }; then
		set_score "$self" && set_status "$self" DISCONNECT || return
	fi
	if [ "$own_status" = REJOIN ]; then
		copy_primary 'an operator has added or rejoined it'
	elif is_damaged; then
		report_replication broken '' "$(database_loss)"
	elif ! has_usable_data || ! read_control_file; then
		copy_primary "${storage_problem:-it has no usable data}"
	elif [ "$system_id" != "$primary_id" ]; then
		report_held "$data holds another database than the primary's"
	elif is_running; then
		# The primary checks the data again before it admits the node.
		unmark restoring && { ! has_flag replaced || ! read_record || reset_record; } || return
		is_marked following || attach || return
		watch_stream
	fi
}
