# shellcheck shell=sh
# Replaces data that cannot follow the primary, with pg_rewind or a new copy. A power cut at any point is recovered by the next job.

# A copy is made inside each directory that it replaces, which may be a mount point. Its name shows how far the swap has come.
incoming=.systole-incoming arriving=.systole-arriving

refuse_overwrite() {
	! is_current "$own_status" || return 1
	report_held "$self cannot follow the primary, and may have transactions that $peer lacks"
	return 1
}

# Succeeds if the primary's control file shows its current timeline, or if the rewind will fail anyway.
is_source_ready() {
	checkpointed=$(run_sql 5 "$primary dbname=postgres" 'SELECT timeline_id FROM pg_control_checkpoint()' 2>/dev/null) || return 0
	[ "$checkpointed" = "$primary_timeline" ]
}

run_rewind() {
	as_owner "$bin/pg_rewind" --no-ensure-shutdown -D "$data" --source-server="$primary dbname=postgres" "$@" >"$run_dir/rebuild" 2>&1
}

rewind() {
	# pg_rewind assumes that timelines with the same number are the same.
	if [ $((0x${own_timeline:-0})) = "$primary_timeline" ]; then
		copy_primary 'its timeline has diverged under the same number'
		return
	fi
	may_overwrite || refuse_overwrite || return
	! disk_problem >/dev/null || { report_broken && return 1; }
	report_replication catching-up '' "rewinding to the timeline of $peer"
	wait_until 5 is_source_ready || return
	note "rewinding to the timeline of $peer"
	# After a restartpoint, the shutdown records the true end of the WAL, which pg_rewind relies on.
	sql 0 CHECKPOINT
	clear_flag hung
	set_flag offline && stop_server 600 || return
	# The dry run leaves the data intact if a rewind is impossible.
	if run_rewind --dry-run && may_overwrite && mark rewinding && run_rewind; then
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
	as_owner touch "$data/standby.signal" && sync "$data" && reset_record && mark following
}

# Prints the directories outside the data directory that belong to the primary's tablespaces.
tablespaces() {
	# Without a normal connection, pg_basebackup reports any tablespace that is in its way.
	run_sql 10 "$primary dbname=postgres" "SELECT pg_tablespace_location(oid) FROM pg_tablespace
		WHERE pg_tablespace_location(oid) LIKE '/%'" 2>/dev/null
}

# linked_directories DIRECTORY: prints the targets of its links to the WAL and the tablespaces.
linked_directories() {
	for link in "$1/pg_wal" "$1"/pg_tblspc/*; do
		[ ! -L "$link" ] || readlink "$link"
	done
}

discard_incoming() {
	[ -e "$data/$incoming" ] || return 0
	linked_directories "$data/$incoming" | while read -r directory; do
		as_owner rm -rf "${directory%"/$incoming"}/$incoming"
	done
	as_owner rm -rf "$data/$incoming"
}

run_base_backup() {
	[ -d "$data" ] || install -d -o "$owner" -g "$owner_gid" -m 700 "$data" || return
	discard_incoming || return
	set --
	if [ -L "$data/pg_wal" ]; then
		directory=$(realpath "$data/pg_wal") && as_owner rm -rf "$directory/$incoming" || return
		set -- --waldir="$directory/$incoming"
	fi
	while read -r directory; do
		[ -n "$directory" ] || continue
		as_owner rm -rf "$directory/$incoming" || return
		set -- "$@" --tablespace-mapping="$directory=$directory/$incoming"
	done <<END
$(tablespaces)
END
	as_owner "$bin/pg_basebackup" -w -d "$primary" -D "$data/$incoming" --checkpoint=fast --wal-method=stream --no-manifest "$@"
}

# copy_primary REASON: the old data stays, and its server keeps running, until the copy is complete.
copy_primary() {
	may_overwrite || refuse_overwrite || return
	! disk_problem >/dev/null || { report_broken && return 1; }
	read_clock
	began_ms=$now_ms
	if read -r retry_ms last_failure 2>/dev/null <"$run_dir/copy-after" && [ "$now_ms" -lt "$retry_ms" ]; then
		report_broken "$last_failure"
		return 1
	fi
	note "copying the data from $peer, because $1"
	report_replication catching-up '' "copying the data from $peer, because $1"
	if run_base_backup >"$run_dir/rebuild" 2>&1; then
		postpone_copy 30 "a new copy does not stream from $peer; see $logfile"
		may_overwrite && set_flag offline && stop_server && mark replacing && swap_in_copy && go_online
	else
		failure="cannot copy the data from $peer: $(client_error "$run_dir/rebuild")"
		note "$failure"
		discard_incoming
		postpone_copy 3 "$failure"
		report_broken "$failure"
		return 1
	fi
}

# postpone_copy SECONDS CAUSE: copies that do not help load the primary for at most half of the time.
postpone_copy() {
	read_clock
	echo "$((2 * now_ms - began_ms + $1 * 1000)) $2" >"$run_dir/copy-after"
}

# swap_directory DIRECTORY: replaces its contents with those of the copy inside it. It continues where it was interrupted.
swap_directory() {
	if [ -d "$1/$incoming" ]; then
		as_owner find "$1/" -mindepth 1 -maxdepth 1 ! -name "$incoming" ! -name lost+found -exec rm -rf {} + &&
			sync "$1" && as_owner mv "$1/$incoming" "$1/$arriving" && sync "$1" || return
	fi
	[ -d "$1/$arriving" ] || return 0
	as_owner rm -rf "$1/$arriving/lost+found" &&
		as_owner find "$1/$arriving" -mindepth 1 -maxdepth 1 -exec mv -t "$1" {} + &&
		sync "$1" && as_owner rmdir "$1/$arriving" && sync "$1"
}

swap_in_copy() {
	set_flag offline && swap_directory "$data" || return
	for link in "$data/pg_wal" "$data"/pg_tblspc/*; do
		target=$(readlink "$link")
		directory=${target%"/$incoming"}
		[ "$directory" != "$target" ] || continue
		swap_directory "$directory" && as_owner ln -sfn "$directory" "$link" && sync "${link%/*}" || return
	done
	as_owner chmod u=rwx,g-w,o= "$data" && adopt_data && unmark sole rewound rewinding && read_statuses || return
	[ "$own_status" != REJOIN ] || set_status "$self" DISCONNECT || return
	unmark replacing && note "the new copy is in place"
}
