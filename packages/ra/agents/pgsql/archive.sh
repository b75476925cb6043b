# shellcheck shell=sh
# Archives the WAL that a former primary has not archived. As a standby it would recycle those files, and a rewind or a swap deletes them.

archive_timeout_s=60
# A job archives for this long, and leaves the rest to the next one.
archive_turn_s=10

spool_path() {
	kept_path "$data" unarchived-wal
}

# waiting_files DIRECTORY: prints the names of the files in a WAL directory that are not archived yet, oldest first.
waiting_files() {
	for status_file in "$1"/archive_status/*.ready; do
		file=${status_file##*/}
		[ ! -e "$1/${file%.ready}" ] || echo "${file%.ready}"
	done
}

# Files of other timelines could overwrite those that the primary has archived under the same names.
unarchived_wal() {
	waiting_files "$data/pg_wal" | while read -r file; do
		timeline=$((0x${file%"${file#????????}"}))
		[ "$timeline" -gt "$fork_timeline" ] || [ "$timeline" = "$primary_timeline" ] || echo "$file"
	done
}

mark_archived() {
	as_owner mv "$1/archive_status/$2.ready" "$1/archive_status/$2.done"
}

# archive_files DIRECTORY NAMES: runs archive_command as the server would. Fails if any file remains.
archive_files() {
	template=$(configured_values archive_command) && [ -n "$template" ] || return
	clear_flag archiving
	for file in $2; do
		! is_unchanged archiving '' "$archive_turn_s" || return
		command=$(TEMPLATE=$template WAL_PATH=${1#"$data/"}/$file WAL_FILE=$file awk 'BEGIN {
			value["p"] = ENVIRON["WAL_PATH"]; value["f"] = ENVIRON["WAL_FILE"]; value["%"] = "%"
			for (rest = ENVIRON["TEMPLATE"]; match(rest, /%[pf%]/); rest = substr(rest, RSTART + 2))
				printf "%s%s", substr(rest, 1, RSTART - 1), value[substr(rest, RSTART + 1, 1)]
			print rest }')
		if ! as_owner env -C "$data" timeout --foreground -k 1 "$archive_timeout_s" sh -c "$command" </dev/null >"$run_dir/archive-output" 2>&1; then
			last_line "$run_dir/archive-output"
			has_flag archive-failed || note "archive_command failed for $1/$file${last:+: $last}"
			set_flag archive-failed
			return 1
		fi
		clear_flag archive-failed
		mark_archived "$1" "$file" || return
	done
}

spool_files() {
	spool=$(spool_path)
	make_kept_directory "$spool" && as_owner mkdir -p "$spool/archive_status" &&
		describe_kept "$spool" "$self had not archived these WAL files when it stopped being the primary. The agent runs archive_command for \
them until it succeeds, and then deletes this directory. If you delete it, the WAL archive has a gap." || return
	for file in $1; do
		as_owner cp "$data/pg_wal/$file" "$spool/" && sync -d "$spool/$file" && as_owner touch "$spool/archive_status/$file.ready" &&
			sync -d "$spool/archive_status" "$spool" && mark_archived "$data/pg_wal" "$file" || return
	done
}

# Call it after find_fork. The files are set aside if they fit, so that a slow archive does not delay the standby.
rescue_unarchived_wal() {
	unarchived=$(unarchived_wal)
	[ -n "$unarchived" ] && [ "$(configured_values archive_mode)" != off ] || return 0
	needed_kib=$(for file in $unarchived; do echo "$data/pg_wal/$file"; done | size_kib)
	if has_room "$data" "$needed_kib" "$needed_kib"; then
		spool_files "$unarchived" 2>"$run_dir/rebuild" || { report_failure 'cannot keep the WAL that is not archived yet' && return 1; }
	elif ! archive_files "$data/pg_wal" "$unarchived" && [ "$own_status" != REJOIN ]; then
		report_broken "$self has WAL that is not archived yet, and too little free disk space to keep it; fix archive_command (see $logfile), \
or run \"systole service rejoin $service $self\" to discard it"
		return 1
	fi
}

# Sets `spooled` to the names of the files that remain.
archive_spool() {
	spooled=''
	[ -e "$disk_dir/kept" ] && spool=$(spool_path) && [ -d "$spool" ] || return 0
	archive_files "$spool" "$(waiting_files "$spool")"
	spooled=$(waiting_files "$spool")
	# The other job may be adding files.
	is_alive "$run_dir/follow.pid" || [ -n "$(waiting_files "$spool")" ] ||
		{ as_owner rm -rf "$spool" && note 'archived the WAL from its time as the primary'; }
}
