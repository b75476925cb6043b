# shellcheck shell=sh
# Replaces data that cannot follow the primary, with pg_rewind or a new copy. A power cut at any point is recovered by the next job.

# Further complete copies would fail for the same reason, unless this node has been a working standby in between.
copies_max=3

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
	sql_if_full 0 CHECKPOINT
	clear_flag hung
	set_flag offline && stop_server 600 && record_source "$primary_node" || return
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

# So does one that has fetched a timeline that it does not belong to, as earlier releases allowed, or that has lost a database.
abandon_recovery() {
	abandon_rewind && return
	! read_statuses || check_databases || { set_flag unrecoverable; return; }
	read_statuses && [ "$own_status" = DISCONNECT ] && ! is_marked restoring || return
	case $(untranslated_exit_cause) in
	*'is not a child of this server'* | *'does not contain minimum recovery point'* | *'could not locate a valid checkpoint record'*) ;;
	*) return 1 ;;
	esac
	set_flag unrecoverable
}

# Only the log tells these errors apart. If it is translated, the start is repeated in English.
untranslated_exit_cause() {
	case $(operator_setting lc_messages) in
	'' | C | C.* | POSIX | en_*) ;;
	*) (OCF_RESKEY_start_opt="${OCF_RESKEY_start_opt:-} -c lc_messages=C" && start_server && stop_server) >&2 ;;
	esac
	exit_cause FATAL
}

adopt_data() {
	withdraw_attribute checkpoint
	withdraw_attribute shared-wal
	forget_directories
	clear_flag unrecoverable no-room
	# The primary archives its own files.
	as_owner find "$data/pg_wal/archive_status" -name '*.ready' -delete
	as_owner touch "$data/standby.signal" && sync -d "$data" && unmark restoring && reset_record && forget_databases && mark following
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

# Sets `room`, as decide_copy describes it. The old data shows how a copy divides among the disks.
measure_room() {
	room=both
	! has_flag no-room && sizes_by_disk wal | while read -r used_kib directory; do
		[ "$(free_kib "$directory")" -gt "$used_kib" ] || exit
	done && return
	available_kib=$(sizes_by_disk | while read -r used_kib directory; do
		echo $((used_kib + $(free_kib "$directory")))
	done | awk '{ sum += $1 } END { printf "%.0f\n", sum }')
	copy_kib=$(run_sql 60 "$primary dbname=postgres" 'SELECT div(sum(pg_database_size(oid)), 1024) FROM pg_database' 2>/dev/null)
	if ! is_number "$copy_kib"; then room=unknown; elif [ "$copy_kib" -lt "$available_kib" ]; then room=one; else room=none; fi
}

# Reads all of the primary's data, and verifies its checksums. PostgreSQL 14 has no target that discards it, and cannot pipe tablespaces.
try_copy() {
	read -r data_version <"$data/PG_VERSION"
	if [ "$data_version" -ge 15 ]; then set -- --target=blackhole; else set -- --format=tar --pgdata=-; fi
	as_owner "$bin/pg_basebackup" -w -d "$primary" --checkpoint=fast --wal-method=none "$@" >/dev/null 2>"$run_dir/rebuild"
}

# The rest stays, so that the data directory still shows its version and its tablespaces.
delete_bulk() {
	list_directories | while read -r kind directory; do
		if [ "$kind" = data ]; then echo "$data/base"; else list_entries own "$kind" "$directory"; fi
	done | as_owner xargs -r -d '\n' rm -rf
}

# Deletes the old data first if a copy does not fit beside it. Call it only if the old data need not be kept.
make_room() {
	has_files || return 0
	measure_room
	decide_copy "$own_status" "$room"
	shortage="there is too little free disk space for a copy from $peer"
	remedy="free some space, or run \"systole service rejoin $service $self\" to delete the old data first"
	case $verdict in
	beside) return 0 ;;
	no-room) clear_flag no-room && abandon_copy 60 "$shortage, even without the old data; it needs $((copy_kib / 1024)) MiB" ;;
	ask) clear_flag no-room && abandon_copy 60 "$shortage beside the old data; $remedy" ;;
	in-place-after-trial)
		try_copy || abandon_copy 60 "$shortage beside the old data, and a trial copy failed: $(client_error "$run_dir/rebuild"); $remedy"
		;;
	esac || return
	note "deleting the old data first, because $shortage beside it"
	may_overwrite && set_flag offline && stop_server && remember_tablespaces && mark rewinding || return
	delete_bulk 2>"$run_dir/rebuild" || { report_failure 'cannot delete the old data' && return 1; }
	clear_flag no-room
}

# An operator's rejoin has its own allowance. A transfer that was refused or interrupted does not count.
count_copy() {
	[ ! -e "$data/$incoming/global/pg_control" ] || echo "$own_status" >>"$run_dir/copies"
}

# has_copies_left REASON
has_copies_left() {
	copies=$(grep -scxF "$own_status" "$run_dir/copies")
	[ "${copies:-0}" -ge "$copies_max" ] || return 0
	read -r _ last_failure 2>/dev/null <"$run_dir/copy-after" || last_failure=$1
	remedy="\"systole service rejoin $service $self\""
	[ "$own_status" != REJOIN ] || remedy="\"systole node standby $self\" and \"systole node online $self\""
	report_broken "copying has stopped after $copies_max attempts: $last_failure; fix that, then run $remedy"
	return 1
}

# copy_primary REASON: if there is room, the old data stays, and its server keeps running, until the copy is complete.
copy_primary() {
	primary_locations=$(tablespaces)
	may_replace "$primary_locations" && has_copies_left "$1" || return
	read_clock
	began_ms=$now_ms
	if read -r retry_ms last_failure 2>/dev/null <"$run_dir/copy-after" && [ "$now_ms" -lt "$retry_ms" ]; then
		report_broken "$last_failure"
		return 1
	fi
	discard_incoming && preserve 1 || return
	note "copying the data from $peer, because $1"
	report_replication catching-up '' "copying the data from $peer, because $1"
	$keeps_data || make_room || return
	make_copy "$primary_locations" >"$run_dir/rebuild" 2>&1 && is_copied=true || is_copied=false
	count_copy
	if ! $is_copied; then
		! grep -q 'No space left on device' "$run_dir/rebuild" || set_flag no-room
		abandon_copy 3 "cannot copy the data from $peer: $(client_error "$run_dir/rebuild")"
	# The copy may be larger than the old data.
	elif $keeps_data && ! has_room_for_data 0 && ! preserve 0; then
		abandon_copy 600 "there is too little free disk space for both the old data and the copy from $peer"
	else
		postpone_copy 30 "a new copy does not stream from $peer; see $logfile"
		may_overwrite && set_flag offline && stop_server && record_keeping && record_source "$primary_node" || return
		# An operator's rejoin accepts the disks as they are.
		[ "$storage_state" != unmounted ] || rm -f "$directory_record"
		mark replacing && swap_in_copy && go_online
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
