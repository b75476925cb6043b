# shellcheck shell=sh
# Compares this node's data with the primary's, by their timelines and the WAL. The local server need not be running.

# PostgreSQL numbers the objects that users create from here on.
first_user_oid=16384
# The catalogs pg_largeobject, pg_authid and pg_depend.
large_objects_oid=2613 roles_oid=1260 dependencies_oid=2608
# The end of a timeline that is still open.
endless=9223372036854775807

# Converts a number to a WAL position such as 1/3000028.
lsn() {
	printf '%X/%X' $(($1 >> 32)) $(($1 & 0xFFFFFFFF))
}

# Converts a timeline history file to words of the form TIMELINE:END.
forks() {
	sed 's/^[0-9A-F]*\.history //' | while read -r timeline end _; do
		! is_number "$timeline" || printf '%s:%s ' "$timeline" "$(position "$end")"
	done
}

# Sets `own_timeline`, `timeline_start`, and the last shared position: `fork_timeline` and `fork`.
# Returns 1 if the histories share nothing, and 2 if the primary does not answer.
find_fork() {
	own_timeline=0 fork_timeline=0 own_history='' primary_history='' newest=''
	for entry in "$data"/pg_wal/$segment_pattern; do [ ! -e "$entry" ] || newest=${entry##*/}; done
	[ -n "$newest" ] || return 1
	newest_segment=$newest newest=${newest%????????????????}
	own_timeline=$((0x$newest))
	[ ! -e "$data/pg_wal/$newest.history" ] || own_history=$(forks <"$data/pg_wal/$newest.history")
	timeline_start=${own_history##*:}
	timeline_start=$((${timeline_start:-0}))
	[ "$primary_timeline" = 1 ] || primary_history=$(ask_primary "TIMELINE_HISTORY $primary_timeline") || return 2
	decide_fork "$own_history$own_timeline:$endless" "$(echo "$primary_history" | forks)$primary_timeline:$(position "$primary_end")"
	[ "$verdict" != none ] && fork_timeline=${verdict%:*} fork=${verdict#*:}
}

# is_ancestor POSITION: returns 0 if the primary's history contains this server's, 1 if it does not, and 2 if that is unknown.
is_ancestor() {
	find_fork || return
	[ "$fork_timeline" = "$own_timeline" ] && [ "$1" -le "$fork" ]
}

# segment_of POSITION: prints the name of its WAL file, without the timeline.
segment_of() {
	printf '%08X%08X' $(($1 >> 32)) $((($1 & 0xFFFFFFFF) / $(control_value 'Bytes per WAL segment')))
}

# Prints the paths of the WAL files that contain the fork, or come after it.
discarded_wal() {
	find "$data/pg_wal/" -maxdepth 1 -name "$segment_pattern" | sort | awk -F / -v timeline="$(printf %08X "$fork_timeline")" \
		-v first="$(segment_of "$fork")" '"x" substr($NF, 1, 8) >= "x" timeline && "x" substr($NF, 9) >= "x" first' |
		while read -r file; do
			# A recycled file has a future name, but its header still has the old position.
			written=$(od -An -tu8 -j8 -N8 "$file") && [ "${file%"$(segment_of $((written)))"}" = "$file" ] || printf '%s\n' "$file"
		done
}

# dump_wal START END OPTION...: the files are named because pg_waldump would otherwise begin with any file, which may still be blank.
dump_wal() {
	prefix=$data/pg_wal/$(printf %08X "$own_timeline")
	first_file=$prefix$(segment_of "$1") last_file=$data/pg_wal/$newest_segment
	[ "$2" = "$endless" ] || last_file=$prefix$(segment_of $(($2 - 1)))
	range="--start=$(lsn "$1")"
	[ "$2" = "$endless" ] || range="$range --end=$(lsn "$2")"
	shift 2
	# shellcheck disable=SC2086 # one argument for each option
	as_owner "$bin/pg_waldump" $range "$@" "$first_file" "$last_file" 2>/dev/null
}

# Sets `commit_end` to the end of the first commit after the fork, or to none. Fails if part of that WAL is missing.
find_commit() {
	checkpoint=$(latest_checkpoint) || return
	[ "$checkpoint" -ge "$timeline_start" ] || checkpoint=$timeline_start
	if [ "$fork" -lt "$checkpoint" ]; then
		start=$fork
		dump_wal "$start" "$checkpoint" -q || return
	else
		start=$checkpoint
		dump_wal "$start" "$endless" -q -n 1 || return
	fi
	# Positions are compared as text of a fixed width, because they can be too large for awk's numbers.
	commit=$(dump_wal "$start" "$endless" -r Transaction | awk -v fork="$(printf 'x%016X' "$fork")" '
		function padded(hex) { return substr("00000000" hex, length(hex) + 1) }
		/ desc: (COMMIT|PREPARE)/ {
			sub(/^[^:]*:[^:]*: *[0-9]+\/ */, ""); gsub(/,/, " ")
			for (i = 1; $i != "lsn:"; i++);
			split($(i + 1), half, "/")
			if ("x" padded(half[1]) padded(half[2]) >= fork) { print $(i + 1), $1; exit }
		}')
	commit_end=none
	[ -z "$commit" ] || commit_end=$(($(position "${commit% *}") + ${commit#* }))
}

# has_only_builtin_rows COLUMN FILE...: whether no row of these catalogs, even a deleted one, has a user's OID in that column.
# Each line of od is one page, in 16-bit words. The columns up to this one must be OIDs.
has_only_builtin_rows() {
	column=$1
	shift
	for file; do [ -s "$file" ] && [ -r "$file" ] || return; done
	od -An -v -tu2 -w8192 "$@" | awk -v column="$column" -v first="$first_user_oid" '{
		for (pointer = 13; 2 * pointer < $7; pointer += 2) {
			if ($(pointer + 1) < 2) continue # It has no row.
			row = $pointer % 32768 / 2 + 1
			value = row + $(row + 11) % 256 / 2 + 2 * (column - 1)
			if ($value >= first || $(value + 1) > 0) exit 1
		}
	}'
}

# Whether this data was never part of the pair, and nobody has created anything in it. Only after a graceful shutdown do the files
# show that. The next OID does not, because autovacuum advances it. Views, functions and types have no files, but depend on their schema.
is_unused() {
	case $(control_value 'Database cluster state') in 'shut down'*) ;; *) return 1 ;; esac
	# Machines that were cloned from one image have the same system identifier.
	[ "$system_id" != "$primary_id" ] || ! read_record || return
	entries=$(find "$data/base/" "$data/pg_tblspc/" ! -name "$large_objects_oid" -o -size +0) &&
		echo "$entries" | awk -F / "\$NF + 0 >= $first_user_oid || \$NF == $large_objects_oid { exit 1 }" &&
		has_only_builtin_rows 1 "$data/global/$roles_oid" && has_only_builtin_rows 2 "$data"/base/*/"$dependencies_oid"
}

# Whether the primary has lost the directory of a tablespace that is intact here.
has_primary_lost_tablespace() {
	intact=0 subdirectory=$(version_directory)
	for link in "$data"/pg_tblspc/*; do [ ! -d "$link/$subdirectory" ] || intact="$intact, ${link##*/}"; done
	[ "$intact" != 0 ] && [ -n "$(run_sql 10 "$primary dbname=postgres" "SELECT oid FROM pg_tablespace
		WHERE oid IN ($intact) AND pg_stat_file('pg_tblspc/' || oid || '/$subdirectory', true) IS NULL" 2>/dev/null)" ]
}

# Sets `evidence`, as decide_preservation describes it, and `loss` for the operator. Fails if the primary does not answer.
gather_evidence() {
	evidence=unknown history=unknown commit_end=none fork_timeline=0
	# A rewind begins only after this check.
	! has_files || is_marked rewinding || is_marked rewound && evidence=contained && return
	read_control_file || return 0
	! is_unused || { evidence=contained && return; }
	[ "$system_id" = "$primary_id" ] || return 0
	find_fork || { [ $? = 1 ] && return; } || return
	! has_primary_lost_tablespace || { evidence=lost loss="$peer has lost the directory of a tablespace that $self still has" && return; }
	has_primary_lost_files
	case $? in
	0) evidence=lost && return ;;
	2) report_replication catching-up '' "waiting for $peer to check its files" && return 1 ;;
	esac
	if [ "$fork_timeline" != "$own_timeline" ]; then
		[ ! -e "$data/pg_wal/$(printf %08X "$fork_timeline")$(segment_of "$fork")" ] || history=branched
	# Two servers that were promoted at the same position have different timelines with the same number.
	elif [ "$own_timeline" != "$primary_timeline" ] || is_marked following; then
		! find_commit || history=shared
	fi
	decide_evidence "$history" "$commit_end" "$(readlink "$disk_dir/confirmed" || echo 0)"
	evidence=$verdict loss="$self has acknowledged transactions after WAL position $(lsn "$fork") that $peer lacks"
}
