# shellcheck shell=sh
# Keeps the data or the WAL that a rewind or a swap would discard, unless the primary is proven to have it. Only an operator deletes it.

# Kept files leave at least this much free, and at least as much as they take.
reserve_kib=131072

# kept_path DIRECTORY NAME: prints where files from that directory are kept. It is on the same mount, so that they can be renamed.
kept_path() {
	if [ "$1" = "$data" ] && ! mountpoint -q "$data"; then
		echo "$(realpath "$data").kept/$2"
	else
		# Backups and pg_rewind skip names with this prefix.
		echo "$(realpath "$1")/systole-kept/pgsql_tmp.$2"
	fi
}

# make_kept_directory PATH: its parent is listed in a file, so that it is reported until an operator deletes it.
make_kept_directory() {
	grep -qsxF "${1%/*}" "$disk_dir/kept" || { mkdir -p "$disk_dir" && echo "${1%/*}" >>"$disk_dir/kept" && sync -d "$disk_dir/kept"; } || return
	case $1 in */systole-kept/*) ;; *) [ -d "${1%/*}" ] || install -d -o "$owner" -g "$owner_gid" -m 700 "${1%/*}" || return ;; esac
	as_owner mkdir -p -m 700 "$1"
}

# describe_kept DIRECTORY TEXT
describe_kept() {
	printf '%s\n\nocf:systole:pgsql kept these files on %s. "systole status" lists all such directories.\n' "$2" "$(date '+%F %T %Z')" |
		as_owner tee "$1/README" >/dev/null
}

kept_directories() {
	[ ! -e "$disk_dir/kept" ] || while read -r directory; do
		[ -z "$(ls -A "$directory" 2>/dev/null)" ] || printf '%s\n' "$directory"
	done <"$disk_dir/kept"
}

# Prints the total size of the paths on its input.
size_kib() {
	xargs -r -d '\n' du -sk 2>/dev/null | awk '{ sum += $1 } END { printf "%.0f\n", sum }'
}

free_kib() {
	df -Pk "$1" | awk 'NR == 2 { free = $4 } END { print free == "" ? 0 : free }'
}

# has_room DIRECTORY KEPT_KIB WRITTEN_KIB: whether that much more can be kept there, if that much must be written first.
has_room() {
	left_kib=$(($(free_kib "$1") - $3))
	[ "$left_kib" -ge "$reserve_kib" ] && [ "$left_kib" -ge $(($2 + $(kept_directories | size_kib))) ]
}

# sizes_by_disk [OMITTED_KIND]: prints KIB DIRECTORY for the server's own files on each file system.
sizes_by_disk() {
	list_directories | while read -r kind directory; do
		[ "$kind" = "${1:-}" ] || [ ! -d "$directory" ] ||
			echo "$(list_entries own "$kind" "$directory" | size_kib) $(stat -Lc %d "$directory") $directory"
	done | awk '{ sum[$2] += $1; device = $2; sub(/^[^ ]* [^ ]* /, ""); path[device] = $0 }
		END { for (device in sum) printf "%.0f %s\n", sum[device], path[device] }'
}

# has_room_for_data COPIES: the number of new copies, of the same size as the old data, that must still be written.
has_room_for_data() {
	! has_flag no-room || return
	sizes_by_disk | while read -r needed_kib directory; do
		has_room "$directory" "$needed_kib" $(($1 * needed_kib)) || exit
	done
}

kept_wal_path() {
	kept_path "$data" "wal-$own_timeline-$(lsn "$fork" | tr / -)"
}

has_room_for_wal() {
	[ "$fork_timeline" != 0 ] || return
	[ ! -d "$(kept_wal_path)" ] || return 0
	needed_kib=$(discarded_wal | size_kib)
	has_room "$data" "$needed_kib" "$needed_kib"
}

# The directory gets its name only when it is complete.
keep_wal() {
	kept=$(kept_wal_path)
	[ ! -d "$kept" ] || return 0
	make_kept_directory "$kept.partial" && discarded_wal | as_owner xargs -r -d '\n' cp --sparse=always -t "$kept.partial" &&
		describe_kept "$kept.partial" "This is the WAL that $self wrote after position $(lsn "$fork") on timeline $fork_timeline, and that $peer \
does not have. It may contain commits. After a failover, those are normally commits that were still in progress, or that used \
synchronous_commit = off. To list them, run:
  $bin/pg_waldump -p $kept -t $fork_timeline -s $(lsn "$fork") -r Transaction$([ "$own_timeline" = "$fork_timeline" ] || echo "
This server has also written to later timelines, so repeat that with each -t up to $own_timeline.")
If you do not need them, delete this directory." &&
		sync -d "$kept.partial"/* "$kept.partial" && as_owner mv -T "$kept.partial" "$kept" && sync -d "${kept%/*}" "${kept%/*/*}" || return
	note "kept the WAL that $peer lacks in $kept; see the README there, and delete the directory when you no longer need it"
}

# preserve COPIES: keeps what a rewind or a swap must not discard, or reports why it cannot proceed. Sets `keeps_data` if only a swap may follow.
preserve() {
	keeps_data=false
	gather_evidence || return
	room=nothing
	if [ "$evidence" = contained ]; then :; elif has_room_for_data "$1" && { [ "$evidence" = unknown ] || has_room_for_wal; }; then
		room=data
	elif has_room_for_wal; then
		room=wal
	fi
	decide_preservation "$own_status" "$evidence" "$room"
	case $verdict in
	hold) report_held "$loss" && return 1 ;;
	no-room) report_held "$self may have transactions that $peer lacks, and has too little free disk space to keep them" && return 1 ;;
	keep-data) keeps_data=true ;;
	keep-wal) keep_wal 2>"$run_dir/rebuild" || { report_failure 'cannot keep the WAL that the primary lacks' && return 1; } ;;
	esac
	rescue_unarchived_wal
}

# Records for the swap whether the old files are kept or deleted.
record_keeping() {
	rm -f "$disk_dir/keep-as" && { ! $keeps_data || { mkdir -p "$disk_dir" && ln -s "data-$(date -u +%Y%m%dT%H%M%SZ)" "$disk_dir/keep-as"; }; }
}

# keep_entries KIND DIRECTORY NAME: moves the server's own entries out of the way.
keep_entries() {
	[ -n "$(list_entries own "$1" "$2")" ] || return 0
	if [ "$1" = wal ] && [ ! -L "$2" ] && ! mountpoint -q "$2"; then
		kept=$(kept_path "$data" "$3")/pg_wal
	else
		kept=$(kept_path "$2" "$3")
		make_kept_directory "$kept" || return
	fi
	move_own "$1" "$2" "$kept" && sync -d "${kept%/*}" "${kept%/*/*}"
}

# Makes the kept data a data directory that can be started without touching the new data.
finish_keeping() {
	kept_name=$(readlink "$disk_dir/keep-as") || return 0
	kept=$(kept_path "$data" "$kept_name")
	[ -d "$kept" ] || { rm "$disk_dir/keep-as"; return; }
	for link in "$kept"/pg_tblspc/*; do
		[ ! -d "$link/systole-kept/pgsql_tmp.$kept_name" ] || as_owner ln -sfn "$(kept_path "$link" "$kept_name")" "$link" || return
	done
	exists "$kept/pg_wal" || as_owner ln -s "$(kept_path "$data/pg_wal" "$kept_name")" "$kept/pg_wal" || return
	describe_kept "$kept" "This was the data directory of $self before it was replaced with a copy from $peer. It may have transactions that \
$peer lacks. To read it, start a server on it with another port, and with a postgresql.conf that does not set data_directory or archive_mode.
If you do not need it, delete this directory, and those that its pg_wal and pg_tblspc link to." &&
		rm "$disk_dir/keep-as" &&
		note "kept the old data in $kept; see the README there, and delete the directory when you no longer need it"
}
