# shellcheck shell=sh
# Replaces data that cannot follow the primary, with pg_rewind or a new copy. A power cut at any point is recovered by the next job.

refuse_overwrite() {
	! is_current "$own_status" || return 1
	report_held "$self cannot follow the primary, and may have transactions that $peer lacks"
	return 1
}

# may_replace LOCATIONS: whether the records and the layout allow replacing the data with data that has these tablespaces.
may_replace() {
	may_overwrite || refuse_overwrite || return
	! disk_problem >/dev/null || { report_broken && return 1; }
	! cause=$(layout_problem "$1") || { report_broken "cannot replace the data, because $cause" && return 1; }
}

# Succeeds if the primary's control file shows its current timeline, or if the rewind will fail anyway.
is_source_ready() {
	checkpointed=$(run_sql 5 "$primary dbname=postgres" 'SELECT timeline_id FROM pg_control_checkpoint()' 2>/dev/null) || return 0
	[ "$checkpointed" = "$primary_timeline" ]
}

run_rewind() {
	as_owner "$bin/pg_rewind" --no-ensure-shutdown -D "$rewind_target" --source-server="$primary dbname=postgres" "$@" >"$run_dir/rebuild" 2>&1
}

# The dry run leaves the data intact if a rewind is impossible.
rewind_files() {
	rewind_target=$data
	{ discard_incoming && record_keeping; } 2>"$run_dir/rebuild" || return
	! has_foreign_files || { rewind_target=$data/$incoming && mark rewinding && isolate_data; } 2>"$run_dir/rebuild" || return
	if run_rewind --dry-run && may_overwrite; then
		mark rewinding && run_rewind && swap_files 2>"$run_dir/rebuild"
	else
		swap_files && unmark rewinding
		return 1
	fi
}

rewind() {
	# pg_rewind assumes that timelines with the same number are the same.
	if [ "$own_timeline" = "$primary_timeline" ]; then
		copy_primary 'its timeline has diverged under the same number'
		return
	fi
	may_replace "$(tablespace_locations)" && preserve 1 || return
	if $keeps_data; then
		copy_primary 'its WAL does not show what a rewind would discard'
		return
	fi
	report_replication catching-up '' "rewinding to the timeline of $peer"
	wait_until 5 is_source_ready || return
	note "rewinding to the timeline of $peer"
	# After a restartpoint, the shutdown records the true end of the WAL, which pg_rewind relies on.
	sql 0 CHECKPOINT
	clear_flag hung
	set_flag offline && stop_server 600 || return
	if rewind_files; then
		adopt_data && mark rewound && unmark rewinding && go_online
	else
		copy_primary "pg_rewind failed: $(client_error "$run_dir/rebuild")"
		return 1
	fi
}

# A rewound server that exits before it is consistent needs a new copy.
abandon_rewind() {
	is_marked rewound && read_statuses && ! is_current "$own_status" && mark rewinding && unmark rewound
}

adopt_data() {
	withdraw_attribute checkpoint
	# The primary archives its own files.
	as_owner find "$data/pg_wal/archive_status" -name '*.ready' -delete
	as_owner touch "$data/standby.signal" && sync "$data" && unmark restoring && reset_record && mark following
}

# Prints the locations of the primary's tablespaces.
tablespaces() {
	# Without a normal connection, pg_basebackup reports any new tablespace that is in its way.
	run_sql 10 "$primary dbname=postgres" "SELECT pg_tablespace_location(oid) FROM pg_tablespace
		WHERE pg_tablespace_location(oid) LIKE '/%'" 2>/dev/null || tablespace_locations
}

# make_copy LOCATIONS: copies the primary's data, and verifies every file and the WAL against the manifest.
make_copy() {
	[ -d "$data" ] || install -d -o "$owner" -g "$owner_gid" -m 700 "$data" || return
	exists "$data/pg_wal" || as_owner mkdir -m 700 "$data/pg_wal" || return
	discard_incoming && directory=$(realpath -e "$data/pg_wal") || return
	locations=$1
	set -- --waldir="$directory/$incoming"
	while read -r directory; do
		[ -n "$directory" ] || continue
		as_owner rm -rf "$directory/$incoming" "$directory/$arriving" || return
		set -- "$@" --tablespace-mapping="$directory=$directory/$incoming"
	done <<END
$locations
END
	as_owner "$bin/pg_basebackup" -w -d "$primary" -D "$data/$incoming" --checkpoint=fast --wal-method=stream "$@" &&
		as_owner "$bin/pg_verifybackup" -q "$data/$incoming" && as_owner rm "$data/$incoming/backup_manifest"
}

# copy_primary REASON: the old data stays, and its server keeps running, until the copy is complete.
copy_primary() {
	primary_locations=$(tablespaces)
	may_replace "$primary_locations" || return
	read_clock
	began_ms=$now_ms
	if read -r retry_ms last_failure 2>/dev/null <"$run_dir/copy-after" && [ "$now_ms" -lt "$retry_ms" ]; then
		report_broken "$last_failure"
		return 1
	fi
	discard_incoming && preserve 1 || return
	note "copying the data from $peer, because $1"
	report_replication catching-up '' "copying the data from $peer, because $1"
	if ! make_copy "$primary_locations" >"$run_dir/rebuild" 2>&1; then
		abandon_copy 3 "cannot copy the data from $peer: $(client_error "$run_dir/rebuild")"
	# The copy may be larger than the old data.
	elif $keeps_data && ! has_room_for_data 0 && ! preserve 0; then
		abandon_copy 600 "there is too little free disk space for both the old data and the copy from $peer"
	else
		postpone_copy 30 "a new copy does not stream from $peer; see $logfile"
		may_overwrite && set_flag offline && stop_server && record_keeping && mark replacing && swap_in_copy && go_online
	fi
}

# abandon_copy SECONDS CAUSE
abandon_copy() {
	note "$2"
	discard_incoming
	postpone_copy "$1" "$2"
	report_broken "$2"
	return 1
}

# postpone_copy SECONDS CAUSE: copies that do not help load the primary for at most half of the time.
postpone_copy() {
	read_clock
	echo "$((2 * now_ms - began_ms + $1 * 1000)) $2" >"$run_dir/copy-after"
}

complete_swap() {
	swap_files && finish_keeping && as_owner chmod u=rwx,g-w,o= "$data" && ! missing_tablespace >&2 && adopt_data
}

swap_in_copy() {
	set_flag offline || return
	complete_swap 2>"$run_dir/rebuild" || { report_failure 'cannot put the new copy in place' && return 1; }
	unmark sole rewound rewinding && read_statuses || return
	[ "$own_status" != REJOIN ] || set_status "$self" DISCONNECT || return
	unmark replacing && note "the new copy is in place"
}
