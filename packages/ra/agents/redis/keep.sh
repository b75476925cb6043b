# shellcheck shell=sh
# Keeps a server's files before a primary's data replaces them, unless the primary has all of it. keep.awk has the rules.
#
# Redis replaces its files instead of overwriting them, so hard links preserve them without copying.

# Prints the verdict of keep.awk.
judge_own_data() {
	find_position
	own_id=$replid
	# shellcheck disable=SC2086 # the position has three words
	set -- $position
	[ "$3" != aof ] || own_id=$kept_id
	host=$primary unixsocket='' response_timeout=1
	query INFO replication || reply=''
	printf '%s\n' "$reply" | awk -f "${0%/*}/keep.awk" -v keys="$keys" -v id="$own_id" -v term="$1" -v offset="$2" -v source="$3"
}

# has_room PATH...: whether the primary's data fits beside these files, and can then be saved once more.
has_room() {
	size_kib=$(du -skc "$@" | awk 'END { print $1 }')
	free_kib=$(df -Pk "$data" | awk 'NR == 2 { print $(NF - 2) }')
	[ "$free_kib" -gt $((2 * size_kib + full_disk_kib)) ]
}

# link_files DIRECTORY: fails if the files have not been kept. The directory belongs to Redis's user, so root does not write to it.
link_files() {
	target=$1
	set --
	for file in "$snapshot_file" "$aof_directory" "$aof_file"; do [ ! -e "$data/$file" ] || set -- "$@" "$data/$file"; done
	[ $# != 0 ] || return 0
	has_room "$@" && as_user rm -rf "$target.new" && as_user mkdir "$target.new" && as_user cp -al "$@" "$target.new" &&
		as_user rm -rf "$target" && as_user mv "$target.new" "$target" && sync -d "$data" || return
	log "$primary may lack some of this server's data, which is kept in $target"
}

# Sets `objection`, and fails, if following the primary would destroy what may be the only copy of a data set.
keep_own_data() {
	[ "$keys" != 0 ] && [ ! -e "$runtime/kept" ] || return 0
	case $(judge_own_data) in
	replace) return 0 ;;
	# Asynchronous replication accepts the loss of these writes, so they must not delay the return of redundancy.
	writes) link_files "$data/systole-last-failover" || log "cannot keep the writes that $primary may lack" ;;
	*)
		objection="this server has other data than $primary, and there is no room to keep it in $data; free some space, or move its files away"
		link_files "$data/systole-kept-$(date -u +%Y%m%dT%H%M%SZ)" || return
		;;
	esac
	: >"$runtime/kept"
}

# Publishes the kept data sets as the node attribute NAME-kept, in the form BYTES:PATH[:PATH...], until an operator deletes them.
report_kept() {
	set -- "$data"/systole-kept-*Z
	if [ -d "$1" ]; then
		attrd_updater -n "$name-kept" -U "$(du -skc "$@" | awk 'END { printf "%.0f", $1 * 1024 }')$(printf ':%s' "$@")" && : >"$state_dir/redis-kept-$name"
	elif [ -e "$state_dir/redis-kept-$name" ]; then
		attrd_updater -n "$name-kept" -D && rm "$state_dir/redis-kept-$name"
	fi
}
