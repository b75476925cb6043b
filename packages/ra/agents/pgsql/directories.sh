# shellcheck shell=sh
# Checks that the data directory, the WAL directory and each tablespace location are the ones that the server last used. PostgreSQL does
# not notice an unmounted disk: replay creates any missing file in the empty mount point.
#
# If the data is in several directories, each has a stamp: an empty file with a generation in its name, which advances after each
# checkpoint. Replay repairs only what a directory has missed since the last checkpoint, so one with an older stamp is unusable.

# One line for each directory, with tabs between GENERATION, INODE, MOUNT_POINT and NAME:PATH. NAME is data, wal or a tablespace's OID.
directory_record=$disk_dir/directories
stamp_prefix=systole-stamp-$name.
tab='	'

# for_each_directory FUNCTION: calls it with NAME and PATH. The data directory is last.
for_each_directory() {
	for directory_link in "$data"/pg_tblspc/*; do
		[ ! -L "$directory_link" ] || "$1" "${directory_link##*/}" "$(cd "$data/pg_tblspc" && realpath -sm "$(readlink "$directory_link")")"
	done
	if [ -L "$data/pg_wal" ]; then
		"$1" wal "$(cd "$data" && realpath -sm "$(readlink pg_wal)")"
	elif read_recorded wal "$data/pg_wal" || mountpoint -q "$data/pg_wal"; then
		"$1" wal "$data/pg_wal"
	fi
	"$1" data "$data"
}

# read_recorded NAME PATH: sets `recorded_generation`, `recorded_inode` and `recorded_mount`.
read_recorded() {
	[ ! -e "$directory_record" ] || while IFS=$tab read -r recorded_generation recorded_inode recorded_mount recorded_key; do
		[ "$recorded_key" != "$1:$2" ] || return 0
	done <"$directory_record"
	recorded_generation=0 recorded_inode='' recorded_mount=/
	return 1
}

# read_stamp PATH: sets `stamp`, which is 0 if there is none.
read_stamp() {
	stamp=0
	for stamp_file in "$1/$stamp_prefix"*; do
		! is_number "${stamp_file##*.}" || [ "${stamp_file##*.}" -le "$stamp" ] || stamp=${stamp_file##*.}
	done
}

inode_of() {
	stat -Lc %d:%i "$1" 2>/dev/null
}

# has_contents NAME PATH
# shellcheck disable=SC2086 # the variable is a pattern
has_contents() {
	case $1 in
	data) return 0 ;;
	wal) set -- "$2"/$segment_pattern; [ -e "$1" ] || [ -e "$data/backup_label" ] || [ -e "$data/recovery.signal" ] ;;
	*) read -r data_version <"$data/PG_VERSION" && set -- "$2/PG_$data_version"_* && [ -d "$1" ] ;;
	esac
}

is_mounted() {
	[ "$1" = / ] || mountpoint -q "$1"
}

# Prints a mount point that /etc/fstab lists for this directory, and that is not mounted.
pending_mount() {
	findmnt --fstab -nlo TARGET 2>/dev/null | while read -r target; do
		case $(realpath -m "$1")/ in "$target"/*) is_mounted "$target" || { echo "$target" && break; } ;; esac
	done | grep .
}

# judge_directory NAME PATH: sets `verdict`, as decide_directory describes it, and `contents`.
judge_directory() {
	read_recorded "$1" "$2" && stamp_state=absent || stamp_state=unrecorded
	has_contents "$1" "$2" && contents=present || contents=missing
	absent_mount=$recorded_mount mount_state=unmounted
	! is_mounted "$recorded_mount" || { [ "$contents" = missing ] && absent_mount=$(pending_mount "$2"); } || mount_state=mounted
	# A restore of all directories brings an older stamp for each.
	read_stamp "$data"
	expected_stamp=$((stamp > 0 && stamp < recorded_generation ? stamp : recorded_generation))
	read_stamp "$2"
	if [ "$stamp_state" = unrecorded ]; then
		# Replay completes a CREATE TABLESPACE that a power cut has interrupted.
		$is_in_use || [ "$1" = wal ] || grep -qsxF "$2" "$disk_dir/tablespaces" || stamp_state=new
	elif [ "$1" = data ]; then
		[ "$mount_state" = mounted ] || ! is_recorded_data || stamp_state=current
	elif [ "$stamp" = 0 ]; then
		# An operator may move the files without their stamp, but not while the server is using them.
		[ "$recorded_inode" != rejected ] && { ! $is_in_use || [ "$(inode_of "$2")" = "$recorded_inode" ]; } || stamp_state=older
	elif [ "$stamp" -ge "$expected_stamp" ]; then
		stamp_state=current
	# An online backup copies the directories at different times, and its WAL makes up for that.
	elif [ ! -e "$data/backup_label" ]; then
		stamp_state=older
	fi
	decide_directory "$contents" "$stamp_state" "$mount_state"
}

report_unmounted() {
	storage_state=unmounted storage_problem="$1 is not mounted"
}

check_directory() {
	[ "$storage_state" != unmounted ] || return 0
	judge_directory "$1" "$2"
	case $1 in wal) subject="the WAL directory $2" ;; *) subject="the tablespace directory $2" ;; esac
	case $verdict in
	unmounted) report_unmounted "$absent_mount" ;;
	missing)
		storage_state=missing storage_problem="$subject is missing or empty"
		[ "$1" = wal ] || storage_problem="$storage_problem (even without tables, it needs the subdirectory $(version_directory))"
		;;
	outdated) storage_state=outdated storage_problem="$subject is not the one that the server last used" ;;
	esac
}

inspect_directories() {
	storage_state=intact storage_problem=''
	if has_database; then
		for_each_directory check_directory
		return
	fi
	[ ! -e "$directory_record" ] || while IFS=$tab read -r _ _ recorded_mount _; do
		is_mounted "$recorded_mount" || report_unmounted "$recorded_mount"
	done <"$directory_record"
	has_files || is_marked replacing || ! absent_mount=$(pending_mount "$data") || report_unmounted "$absent_mount"
}

# Sets `storage_state` to intact, unmounted, missing or outdated, and `storage_problem` to a description unless it is intact.
check_directories() {
	is_running && is_in_use=true || is_in_use=false
	inspect_directories
	# DROP TABLESPACE removes the directory just before the link.
	! $is_in_use || [ "$storage_state" != missing ] || { sleep 1 && inspect_directories; }
}

note_generation() {
	read_stamp "$2"
	read_recorded "$1" "$2"
	generation=$((stamp >= generation ? stamp + 1 : generation))
	generation=$((recorded_generation >= generation ? recorded_generation + 1 : generation))
}

write_stamp() {
	read_stamp "$1"
	[ "$stamp" -lt "$generation" ] || return 0
	if [ "$stamp" = 0 ]; then
		as_owner touch "$1/$stamp_prefix$generation"
	else
		as_owner mv "$1/$stamp_prefix$stamp" "$1/$stamp_prefix$generation"
	fi && sync -d "$1"
}

# stamp_directory NAME PATH: appends its line to `new_record`.
stamp_directory() {
	judge_directory "$1" "$2"
	if [ "$verdict $contents" = 'intact present' ]; then
		recorded_inode=$(inode_of "$2") recorded_mount=$(findmnt -nlo TARGET -T "$2" | tail -n 1)
		if [ "$1$new_record" = data ]; then recorded_generation=0; elif write_stamp "$2"; then recorded_generation=$generation; fi
	elif [ -z "$recorded_inode" ]; then
		return 0
	elif [ "$contents" = present ]; then
		recorded_inode=rejected
		# A checkpoint has gone to the wrong directory, so the right one is outdated when it returns.
		[ "$stamped_checkpoint" = "$checkpoint_position" ] || recorded_generation=$generation
	fi
	new_record="$new_record$recorded_generation$tab${recorded_inode:--}$tab${recorded_mount:-/}$tab$1:$2
"
}

# Removes the stamps of dropped tablespaces.
remove_unused_stamps() {
	[ ! -e "$directory_record" ] || while IFS=$tab read -r _ _ _ recorded_key; do
		printf %s "$new_record" | cut -f 4- | cut -d : -f 2- | grep -qxF "${recorded_key#*:}" || remove_stamps - "${recorded_key#*:}"
	done <"$directory_record"
}

# stamp_directories [always]: records the directories that the server is using, by default only if they or its checkpoint have changed.
stamp_directories() {
	has_database && read_control_file || return 0
	links=$(cd "$data/pg_tblspc" 2>/dev/null && echo ./*)
	read -r stamped_checkpoint stamped_links 2>/dev/null <"$run_dir/stamped" || stamped_checkpoint=$checkpoint_position stamped_links=unknown
	[ $# = 1 ] || [ "$stamped_checkpoint $stamped_links" != "$checkpoint_position $links" ] || return 0
	generation=1 new_record=''
	for_each_directory note_generation
	for_each_directory stamp_directory
	if [ "${new_record%?}" != "$(cat "$directory_record" 2>/dev/null)" ]; then
		remove_unused_stamps
		make_disk_dir && printf %s "$new_record" >"$directory_record.$action" && sync -d "$directory_record.$action" &&
			mv "$directory_record.$action" "$directory_record" || return
	fi
	echo "$checkpoint_position $links" >"$run_dir/stamped"
}

remove_stamps() {
	[ ! -d "$2" ] || as_owner find "$2/" -maxdepth 1 -name "$stamp_prefix*" -delete
}

# A copy or a rewind replaces all directories together, and may bring the primary's stamps.
forget_directories() {
	rm -f "$directory_record" && clear_flag stamped && for_each_directory remove_stamps
	storage_state=intact storage_problem=''
}
