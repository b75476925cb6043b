# shellcheck shell=sh
# Replaces this server's own files in the data directory, the WAL directory and the tablespace locations, and leaves all others in place.

# New files are prepared inside each directory that they are for, which may be a mount point. The name shows how far the swap has come.
incoming=.systole-incoming arriving=.systole-arriving

exists() {
	[ -e "$1" ] || [ -L "$1" ]
}

# list_entries OWNERSHIP KIND DIRECTORY: prints the paths of its own or its foreign entries.
list_entries() {
	for entry in "$3"/* "$3"/.[!.]* "$3"/..?*; do
		exists "$entry" || continue
		[ "$2/${entry##*/}" != data/pg_wal ] || continue
		decide_ownership "$2" "${entry##*/}"
		[ "$verdict" != "$1" ] || printf '%s\n' "$entry"
	done
}

# move_own KIND DIRECTORY TARGET
move_own() {
	as_owner mkdir -p -m 700 "$3" && list_entries own "$1" "$2" | as_owner xargs -r -d '\n' mv -t "$3" && sync -d "$3"
}

# The name of this server's subdirectory in each tablespace location.
version_directory() {
	echo "PG_$(cat "$data/PG_VERSION")_$(control_value 'Catalog version number')"
}

# tablespace_locations [DATA_DIRECTORY]
tablespace_locations() {
	for link in "${1:-$data}"/pg_tblspc/*; do
		[ ! -L "$link" ] || { location=$(readlink "$link") && printf '%s\n' "${location%"/$incoming"}"; }
	done
}

# Prints each directory of the present data as KIND DIRECTORY.
list_directories() {
	printf 'data %s\nwal %s\n' "$data" "$data/pg_wal/."
	locations=$(tablespace_locations)
	[ -z "$locations" ] || printf '%s\n' "$locations" | sed "s/^/$(version_directory) /"
}

has_foreign_files() {
	[ -n "$(list_directories | while read -r kind directory; do list_entries foreign "$kind" "$directory"; done)" ]
}

# Prints a tablespace that has lost its directory, as when its disk is not mounted.
missing_tablespace() {
	subdirectory=''
	for link in "$data"/pg_tblspc/*; do
		[ ! -L "$link" ] || [ -d "$link/${subdirectory:=$(version_directory)}" ] ||
			{ echo "the tablespace directory $(readlink "$link")/$subdirectory is missing" && return; }
	done
	return 1
}

# The locations still belong to this server if its data directory is lost.
remember_tablespaces() {
	locations=$(tablespace_locations)
	[ -z "$locations" ] || [ "$locations" = "$(cat "$disk_dir/tablespaces" 2>/dev/null)" ] ||
		{ make_disk_dir && printf '%s\n' "$locations" >"$disk_dir/tablespaces"; }
}

is_own_location() {
	{ tablespace_locations && cat "$disk_dir/tablespaces"; } 2>/dev/null | grep -qxF "$1"
}

# Whether a directory would be replaced together with the data directory's own files.
is_among_own_files() {
	inner=$(realpath -m "$1")/ outer=$(realpath -m "$data")/
	[ "$inner" != "$outer" ] || return 0
	case $inner in "$outer"*) inner=${inner#"$outer"} ;; *) return 1 ;; esac
	decide_ownership data "${inner%%/*}"
	[ "$verdict" = own ]
}

# layout_problem LOCATIONS: prints why data with these tablespace locations, one on each line, cannot be replaced safely.
layout_problem() {
	! is_among_own_files "$data/pg_wal" || { echo "$data/pg_wal points to a directory that holds other files of PostgreSQL; move the WAL" && return; }
	major=$("$bin/postgres" -V | sed 's/^[^0-9]*\([0-9]*\).*/\1/')
	while read -r location; do
		[ -n "$location" ] || continue
		if is_among_own_files "$location" || [ "$(realpath -m "$location")" = "$(realpath -m "$data/pg_wal")" ]; then
			echo "the tablespace location $location holds other files of PostgreSQL; move the tablespace to a directory of its own"
			return
		fi
		for entry in "$location/PG_$major"_*/*; do
			! exists "$entry" || is_own_location "$location" ||
				{ echo "${entry%/*} may belong to another database cluster; move it away, or delete it" && return; }
			break
		done
	done <<EOF
$1
EOF
	return 1
}

# Deletes what an interrupted copy or rewind has left.
discard_incoming() {
	[ -e "$data/$incoming" ] || [ -e "$data/$arriving" ] || [ -e "$data/pg_wal/$incoming" ] || is_marked rewinding || return 0
	{ tablespace_locations "$data/$incoming" && tablespace_locations "$data/$arriving" && tablespace_locations &&
		printf '%s\n' "$data/pg_wal" "$data"; } | while read -r directory; do
		as_owner rm -rf "$directory/$incoming" "$directory/$arriving" || exit
	done
}

# pg_rewind deletes every file that the primary lacks. This moves the server's own files to where it sees no others.
isolate_data() {
	subdirectory=$(version_directory)
	for link in "$data"/pg_tblspc/*; do
		location=$(readlink "$link") || continue
		move_own "$subdirectory" "$location" "$location/$incoming" && as_owner ln -sfn "$location/$incoming" "$link" || return
	done
	move_own wal "$data/pg_wal" "$data/pg_wal/$incoming" && move_own data "$data" "$data/$incoming" &&
		as_owner ln -s "$data/pg_wal/$incoming" "$data/$incoming/pg_wal"
}

# swap_directory KIND DIRECTORY: replaces its own entries with the new ones inside it. It continues where it was interrupted.
swap_directory() {
	if [ -d "$2/$incoming" ]; then
		if kept_name=$(readlink "$disk_dir/keep-as"); then
			keep_entries "$1" "$2" "$kept_name"
		else
			list_entries own "$1" "$2" | as_owner xargs -r -d '\n' rm -rf
		fi && sync -d "$2" && as_owner mv -T "$2/$incoming" "$2/$arriving" && sync -d "$2" || return
	fi
	[ -d "$2/$arriving" ] || return 0
	# The primary's foreign files, such as certificates, are added, but replace nothing.
	for entry in "$2/$arriving"/* "$2/$arriving"/.[!.]*; do
		case ${entry##*/} in lost+found | "$incoming" | "$arriving") continue ;; esac
		! exists "$entry" || exists "$2/${entry##*/}" || printf '%s\n' "$entry"
	done | as_owner xargs -r -d '\n' mv -t "$2" && sync -d "$2" && as_owner rm -rf "$2/$arriving" && sync -d "$2"
}

# swap_linked KIND LINK: does nothing unless the link still points to the new files.
swap_linked() {
	target=$(readlink "$2")
	directory=${target%"/$incoming"}
	[ "$directory" = "$target" ] || { swap_directory "$1" "$directory" && as_owner ln -sfn "$directory" "$2" && sync -d "${2%/*}"; }
}

swap_files() {
	# A copy that an earlier release has made contains its WAL.
	[ -L "$data/$incoming/pg_wal" ] || [ ! -d "$data/$incoming/pg_wal" ] || [ ! -d "$data/pg_wal" ] ||
		as_owner mv -T "$data/$incoming/pg_wal" "$data/pg_wal/$incoming" || return
	swap_directory data "$data" && swap_linked wal "$data/pg_wal" && swap_directory wal "$data/pg_wal" || return
	for new_link in "$data"/pg_tblspc/*; do
		[ ! -L "$new_link" ] || swap_linked "$(version_directory)" "$new_link" || return
	done
}
