# shellcheck shell=sh disable=SC2034,SC2154 # the variables are shared with the other files of the agent
# Reads a copy's position: the number of the last transaction in its ext4 journal, doubled, plus one if that has been committed.

# Reading a journal takes milliseconds, or seconds if it has the maximum size of 1 GiB.
journal_timeout_s=20

# scan_journal DISK: sets `position`, which is empty if the disk has no readable journal.
scan_journal() {
	position=''
	# DRBD's writes bypass the disk's page cache.
	blockdev --flushbufs "$1" 9>&- || return 0
	last_entry=$(LC_ALL=C timeout -s KILL $journal_timeout_s debugfs -c -R logdump "$1" 2>/dev/null </dev/null 9>&- | awk '
		/^Journal starts at block [0-9]+, transaction [0-9]+$/ { number = $NF; offset = -1; is_complete = $5 == "0," }
		/^Found expected sequence [0-9]+, type/ { number = $4; offset = /commit block/ }
		/end of journal/ { is_complete = 1 }
		END { if (is_complete && sub(/,?$/, "", number)) print number, offset }')
	[ -z "$last_entry" ] || position=$((2 * ${last_entry% *} + ${last_entry#* }))
}

# Sets `position` for a secondary that is not connected. The journal is read again only after DRBD has written to the disk.
read_position() {
	read -r scanned_at position 2>/dev/null <"$runtime/position" && [ "$scanned_at" = "$written_kib" ] && return
	scan_journal "$backing"
	[ -z "$position" ] || echo "$written_kib $position" >"$runtime/position"
}

# Sets `commits` to the number of transactions since the file system was mounted. Fails if it is not mounted.
count_commits() {
	read -r commits _ 2>/dev/null <"/proc/fs/jbd2/drbd$minor-8/info"
}

# Sets `completed` to a position whose writes the primary has completed, or to nothing. It reads the journal once after each mount.
read_completed_position() {
	completed=''
	[ -d "$runtime" ] && count_commits || return 0
	if ! read -r base_commits base_position 2>/dev/null <"$runtime/journal-base"; then
		recall_disk
		scan_journal "$backing"
		count_commits || return 0
		base_commits=$commits base_position=$position
		echo "$base_commits $base_position" >"$runtime/journal-base"
	fi
	# The scan may have seen a commit that had not been counted yet.
	[ -z "$base_position" ] || completed=$((base_position + (commits > base_commits ? 2 * (commits - base_commits - 1) : 0)))
}
