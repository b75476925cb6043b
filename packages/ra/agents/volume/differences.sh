# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Keeps this node's version of the blocks that a comparison has found to differ, and names their files. Both nodes do so immediately,
# because DRBD overwrites those blocks at its next resynchronization.

# It has a directory for each incident. Only an operator deletes them.
kept_directory=/var/lib/drbd/systole-$name.differences
# "KIB kept FILES" or "KIB failed REASON", while the copies differ in that many KiB.
kept_attribute=volume-kept-$primitive
# "SECONDS KIB FILES". It is permanent, and is set from an unexplained difference until an operator has chosen the source.
differences_attribute=volume-differences-$primitive

keep_retry_ms=60000
# DRBD writes its bitmap shortly after each range of a verification, however long that range takes.
bitmap_attempts=10
# Each batch takes one pass over the inode tables.
blocks_per_lookup=500
looked_up_blocks_max=5000

# read_blocks FIRST COUNT: prints blocks of 4 KiB from the disk. Flush its page cache first, because DRBD's writes bypass it.
read_blocks() {
	dd if="$backing" bs=4096 skip="$1" count="$2" status=none
}

# Prints the runs of blocks that are marked in DRBD's bitmap, as "FIRST COUNT". The last block of the disk has the bitmap's distance
# in sectors at byte 76. The bitmap has one bit for each block, least significant first.
list_marked_blocks() {
	blockdev --flushbufs "$backing" && last_block=$(($(blockdev --getsize64 "$backing") / 4096 - 1)) &&
		distance=$(read_blocks $last_block 1 | od -An -td4 --endian=big -j76 -N4) || return
	# od prints an asterisk instead of repeated lines.
	read_blocks $((last_block + distance / 8)) $((size_kib / 131072 + 1)) | od -Ad -tu1 -w64 | awk -v size=$((size_kib / 4)) '
		function mark(block) {
			if (block >= size) return
			if (count && block != first + count) { printf "%.0f %.0f\n", first, count; count = 0 }
			if (!count++) first = block
		}
		$1 == "*" { next }
		{
			for (; is_marked && offset < $1 + 0; offset += 64)
				for (byte = 0; byte < 64; byte++)
					for (bit = 0; bit < 8; bit++)
						if (int(bytes[byte] / 2 ^ bit) % 2) mark((offset + byte) * 8 + bit)
			offset = $1 + 0; is_marked = 0
			for (byte = 0; byte < 64; byte++) is_marked += bytes[byte] = $(byte + 2)
		}
		END { if (count) printf "%.0f %.0f\n", first, count }'
}

# Writes the list of the differing blocks. It counts only if it adds up to what DRBD reports.
find_differing_blocks() {
	attempts=0
	until list_marked_blocks >"$incident/blocks" && read_state &&
		[ "$(awk '{ sum += $2 } END { printf "%.0f", sum * 4 }' "$incident/blocks")" = "$unsynced_kib" ]; do
		read_state || return
		if [ -n "$verifying" ]; then attempts=0; else attempts=$((attempts + 1)); fi
		[ $attempts -lt $bitmap_attempts ] || return
		sleep 1
	done
}

# The node needs its own disk more than these blocks.
has_room_for_blocks() {
	free=$(stat -f -c '%a %S' "$incident") && [ $((unsynced_kib * 2048)) -le $((${free% *} * ${free#* })) ]
}

# A version that has been kept is never replaced: the application may since have rewritten the block from the damaged copy.
copy_differing_blocks() {
	while read -r first_block block_count; do
		kept_file=$incident/$first_block+$block_count
		[ -e "$kept_file" ] || { read_blocks "$first_block" "$block_count" >"$incident/new" && sync -d "$incident/new" &&
			mv "$incident/new" "$kept_file"; } || return
	done <"$incident/blocks"
	sync -d "$incident/blocks" "$incident" "$kept_directory" "${kept_directory%/*}"
}

inspect_file_system() {
	LC_ALL=C debugfs -c -f - "$backing" 2>/dev/null
}

# Writes "BLOCK PATH" for the differing blocks that belong to a file.
name_files() {
	awk -v batch=$blocks_per_lookup -v most=$looked_up_blocks_max '
		{ for (block = $1; block < $1 + $2 && count < most; block++) printf "%s %.0f", count++ % batch ? "" : "\nicheck", block }
		END { print "" }' "$incident/blocks" | inspect_file_system | grep -E '^[0-9]+[[:space:]]+[0-9]+$' >"$incident/inodes"
	awk -v batch=$blocks_per_lookup '!seen[$2]++ { printf "%s %s", count++ % batch ? "" : "\nncheck", $2 } END { print "" }' "$incident/inodes" |
		inspect_file_system | awk -F '\t' -v inodes="$incident/inodes" '
			/^[0-9]+\t/ { sub(/^\/+/, "/", $2); paths[$1] = $2 }
			END { while ((getline <inodes) > 0) if ($2 in paths) print $1, paths[$2] }' >"$incident/files"
	rm -f "$incident/inodes"
}

# Sets `files` to the first few paths, in a form that is safe in an attribute.
summarize_files() {
	files=$(cut -d ' ' -f 2- "$incident/files" | awk '
		!seen[$0]++ && ++count <= 3 { printf "%s%s", (count > 1 ? ", " : ""), substr($0, 1, 120) }
		END { if (count > 3) printf " and %d more", count - 3 }' | LC_ALL=C tr -c ' #-%(-;=?-~' '?')
}

# Sets `outcome` and `files`.
keep_blocks() {
	files=''
	read -r incident 2>/dev/null <"$runtime/incident" || incident=$kept_directory/$(date -u +%Y%m%d-%H%M%S)
	outcome="failed cannot write to $incident"
	umask 077
	mkdir -p "$incident" && echo "$incident" >"$runtime/incident" || return
	find_differing_blocks || { outcome="failed cannot read DRBD's bitmap from $backing" && return 1; }
	has_room_for_blocks || { outcome="failed $kept_directory needs $((unsynced_kib / 512 + 1)) MiB of free space" && return 1; }
	copy_differing_blocks || return
	name_files
	summarize_files
	outcome="kept $files"
}

agent_keep() {
	recall_disk && read_state && read_record && peer_differs || return
	keep_blocks
	warn "$unsynced_kib KiB differ from the copy on $peer; this version in $incident: $outcome"
	if is_difference_unexplained; then
		crm_attribute -N "$self" -l forever -n "$differences_attribute" -v "$(date +%s) $unsynced_kib $files" >&2 || return
	fi
	# After a disconnect, the blocks may have been read too late.
	[ -e "$runtime/incident" ] || [ "${outcome%% *}" = failed ] || return
	echo "$unsynced_kib $outcome" >"$runtime/kept"
	publish_attribute "$kept_attribute" "$unsynced_kib $outcome"
}

# Sets `both_kept`, and has this node's version kept in the background.
keep_differences() {
	both_kept=''
	if ! peer_differs; then
		[ -e "$runtime/kept" ] || [ -e "$runtime/incident" ] || return 0
		stop_background "$runtime/keep.pid"
		attrd_updater -n "$kept_attribute" -D >&2 && forget kept incident keep-noted-at "sent-$kept_attribute"
		return
	fi
	read -r own_kept 2>/dev/null <"$runtime/kept" && publish_attribute "$kept_attribute" "$own_kept"
	case $own_kept in
	"$unsynced_kib kept"*)
		query_attribute "$kept_attribute" "$peer" || return
		case $value in "$unsynced_kib kept"*) both_kept=yes ;; esac
		;;
	"$unsynced_kib failed"*) ! is_due keep $keep_retry_ms || must_keep=yes ;;
	*) must_keep=yes ;;
	esac
}

start_keeping() {
	[ -z "$must_keep" ] || is_alive "$runtime/keep.pid" ||
		start_background "$runtime/keep.pid" "$runtime/keep.log" "$agent_directory/volume" keep
}

dismiss_differences() {
	for node in "$self" "$peer"; do
		crm_attribute -N "$node" -l forever -n "$differences_attribute" -D >&2 || log "cannot delete $differences_attribute of $node"
	done
}
