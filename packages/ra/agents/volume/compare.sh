# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Compares the two copies with DRBD's online verification, in a background process: after the peer has returned, on request, and regularly.

# The activity logs from the moments at which the peer was lost. It exists until their extents have been compared.
recent_writes_file=/var/lib/drbd/systole-$name.recent
# The copy's ID, when the schedule began, and the time and the repaired KiB of the last complete comparison.
verified_file=/var/lib/drbd/systole-$name.verified
# It exists from a takeover until the whole volume has been compared with the former primary.
crashed_peer_file=/var/lib/drbd/systole-$name.takeover
# The size of a repair in KiB, and then its ranges. It exists until they have been compared again.
repaired_file=/var/lib/drbd/systole-$name.repaired
# A command sets it to "requested", or to "repair" if this copy is the source. It then becomes "running PERCENT", perhaps
# "repairing KIB", and finally "finished REPAIRED_KIB", "differs KIB" or "failed REASON".
verify_attribute=volume-verify-$primitive
verified_attribute=volume-verified-$primitive

verify_interval_days=${OCF_RESKEY_verify_interval:-7}
request_interval_ms=7000
schedule_interval_ms=600000
extent_mib=4
# Each range costs a few processes, which take as long as comparing this many extents.
extent_gap=4
chunk_mib=256
# The pause after each chunk limits a scheduled comparison to about 50 MiB/s.
chunk_pause_s=5
verify_attempts=3

# DRBD's activity log names the extents that the primary has written most recently. It is in the 32 KiB before the last block.
save_recent_writes() {
	forget undisturbed
	recall_disk
	log_block=$(($(blockdev --getsize64 "$backing") / 4096 - 9))
	blockdev --flushbufs "$backing" && dd if="$backing" bs=4096 skip=$log_block count=8 status=none >>"$recent_writes_file"
}

# An operator may have promoted a restored snapshot. DRBD's bitmaps then lack what was written between the snapshot and the disconnect.
distrust_peer_if_forced() {
	[ "$standing" = chosen ] || return 0
	dd if=/dev/zero bs=4096 count=1 status=none >>"$recent_writes_file" && sync -d "$recent_writes_file" "${recent_writes_file%/*}"
}

# The survivor of a crashed primary has no activity log of the last writes, so only a complete comparison finds a very recent snapshot.
note_crashed_peer() {
	[ "$holder $peer_disk" = 'none DUnknown' ] || return 0
	true >"$crashed_peer_file" && sync -d "${crashed_peer_file%/*}"
}

# Prints the ranges of the saved activity logs as "FIRST_MIB END_MIB". It prints the whole volume if a log is blank or damaged.
#
# A block of the log begins with a magic number. From its 42nd word on, it has extent numbers, and 0xffffffff in unused slots.
list_recent_ranges() {
	od -An -v -tu4 --endian=big -w4096 "$recent_writes_file" | awk -v size="$1" -v unit=$extent_mib -v gap=$extent_gap '
		$1 != 1774937506 || NF != 1024 { is_damaged = 1 }
		{ for (field = 42; field <= NF; field++) written[$field] }
		END {
			if (is_damaged || NR == 0) { print 0, size; exit }
			for (extent = 0; extent * unit < size; extent++) {
				if (!(extent in written)) continue
				if (end && extent - end > gap) { print first * unit, end * unit; end = 0 }
				if (!end) first = extent
				end = extent + 1
			}
			if (end) print first * unit, end * unit
		}'
}

# Whether the copies have stayed connected and complete since the comparison began.
is_undisturbed() {
	read_state && [ -e "$runtime/undisturbed" ] && [ "$disk $replication $peer_disk" = 'UpToDate Established UpToDate' ]
}

await_verification() {
	pause=0.05
	while is_undisturbed; do
		[ -n "$verifying" ] || return 0
		sleep $pause
		pause=0.5
	done
	return 1
}

# compare_range FIRST_MIB END_MIB: DRBD counts the blocks that differ in `unsynced_kib`.
compare_range() {
	attempts=0
	# DRBD would take the request for a change to a verification that is still running.
	while await_verification; do
		if attempt "verify $resource" start_verification "$1" "$2"; then
			await_verification
			return
		fi
		attempts=$((attempts + 1))
		[ $attempts -lt $verify_attempts ] || return
		sleep 1
	done
	return 1
}

compare_ranges() {
	while read -r first_mib end_mib; do
		compare_range "$first_mib" "$end_mib" && [ "$unsynced_kib" = 0 ] || return
	done
}

# note_verification [REPAIRED_KIB]: without a size, the copies still differ, and only the schedule advances.
note_verification() {
	recall_verification
	now_s=$(date +%s)
	[ -z "$1" ] || verified_s=$now_s repaired_kib=$1
	echo "$own_id $now_s $verified_s $repaired_kib" >"$verified_file" && sync -d "$verified_file"
	rm -f "$crashed_peer_file"
	publish_verification
}

# finish_verification REPAIRED_KIB
finish_verification() {
	note_verification "$1"
	[ ! -e "$runtime/chosen" ] || { dismiss_differences; forget chosen; }
	report_verification finished "$1"
}

confirm_peer() {
	[ -e "$runtime/undisturbed" ] || return 0
	! read -r overwritten_kib 2>/dev/null <"$repaired_file" || finish_verification "$overwritten_kib"
	rm -f "$recent_writes_file" "$repaired_file"
}

list_unconfirmed_ranges() {
	[ ! -e "$repaired_file" ] || tail -n +2 "$repaired_file"
	list_recent_ranges "$device_mib"
}

# A copy that lacks one of the last writes before it left may lack any of them.
compare_recent_writes() {
	if [ "$unsynced_kib" = 0 ] && set_verify_algorithm && list_unconfirmed_ranges | compare_ranges; then
		with_record_lock confirm_peer
	elif ! is_undisturbed; then
		return 1
	elif [ "$unsynced_kib" != 0 ]; then
		compare_volume
	else
		warn "the copy on $peer cannot be compared with this one; it will be copied again"
		attempt "resynchronize $peer" peer_command invalidate-remote && rm -f "$recent_writes_file" "$repaired_file"
	fi
}

report_verification() {
	attrd_updater -n "$verify_attribute" -U "$*"
}

compare_chunks() {
	first_mib=0 reported_percent=''
	while [ $first_mib -lt $device_mib ]; do
		percent=$((100 * first_mib / device_mib))
		[ $percent = "$reported_percent" ] || { report_verification running $percent && reported_percent=$percent; }
		[ $first_mib = 0 ] || [ "$comparison" != scheduled ] || sleep $chunk_pause_s
		compare_range $first_mib $((first_mib + chunk_mib)) || return
		first_mib=$((first_mib + chunk_mib))
	done
}

conclude_comparison() {
	if [ "$unsynced_kib" = 0 ]; then
		finish_verification 0
	elif [ "$comparison" = recent ] || [ "$comparison" = repair ] || [ -n "$peer_crashed" ]; then
		# The monitor repairs them, when both nodes have kept their versions.
		echo "$unsynced_kib" >"$runtime/source"
		report_verification repairing "$unsynced_kib"
	else
		note_verification
		report_verification differs "$unsynced_kib"
	fi
}

compare_volume() {
	if set_verify_algorithm && compare_chunks; then
		conclude_comparison
	elif is_undisturbed; then
		report_verification "failed ${output%%"$newline"*}"
	else
		report_verification "failed the replication was interrupted"
	fi
}

agent_compare() {
	comparison=$VOLUME_COMPARISON
	: >"$runtime/undisturbed"
	read_state || return
	device_mib=$(((size_kib + 1023) / 1024))
	if [ "$comparison" = recent ]; then compare_recent_writes; else compare_volume; fi
}

# start_comparison recent|requested|repair|scheduled
start_comparison() {
	: >"$runtime/compare.log"
	start_background "$runtime/compare.pid" "$runtime/compare.log" env VOLUME_COMPARISON="$1" "$agent_directory/volume" compare
}

# A copy that is no longer the primary must not overwrite its peer.
stop_comparison() {
	forget source chosen
	[ -n "$comparing" ] || return 0
	comparing=''
	stop_background "$runtime/compare.pid"
	! query_attribute "$verify_attribute" "$self" || [ "${value%% *}" != running ] || report_verification "failed $self is no longer the primary"
}

step_confirm() {
	start_comparison recent
}

# Prints the differing blocks as ranges of "FIRST_MIB END_MIB".
list_differing_ranges() {
	read -r incident <"$runtime/incident" && awk -v gap=$((extent_gap * extent_mib)) '
		end && int($1 / 256) - end > gap { print first, end; end = 0 }
		{ if (!end) first = int($1 / 256); end = int(($1 + $2 + 255) / 256) }
		END { if (end) print first, end }' "$incident/blocks"
}

# The record stays until the confirm step has compared these blocks again. If DRBD has not copied them, it is made to copy everything.
step_repair() {
	is_repeated=''
	[ ! -e "$repaired_file" ] || is_repeated=yes
	ranges=$(list_differing_ranges) && save_recent_writes && step_claim &&
		printf '%s\n' "$unsynced_kib" "$ranges" >"$repaired_file" && sync -d "$repaired_file" "$recent_writes_file" || return
	forget source
	warn "overwriting $unsynced_kib KiB on $peer; both nodes have kept their versions in $kept_directory"
	if [ -n "$is_repeated" ]; then peer_command invalidate-remote; else resynchronize_marked_blocks; fi
}

# Sets `scheduled_s`, `verified_s` and `repaired_kib`. They are empty if the file is from another disk.
recall_verification() {
	read -r verified_id scheduled_s verified_s repaired_kib 2>/dev/null <"$verified_file" && [ "$verified_id" = "$own_id" ] && return
	scheduled_s='' verified_s='' repaired_kib=''
}

publish_verification() {
	recall_verification
	[ -z "$verified_s" ] || publish_attribute "$verified_attribute" "$verified_s $repaired_kib"
}

# The schedule begins when a volume is first seen, so that neither a new volume nor an upgrade starts a comparison.
is_comparison_due() {
	is_number "$verify_interval_days" && [ "$verify_interval_days" -gt 0 ] && is_due schedule $schedule_interval_ms || return
	now_s=$(date +%s)
	recall_verification
	if ! is_number "$scheduled_s" || [ "$scheduled_s" -gt "$now_s" ]; then
		echo "$own_id $now_s $verified_s $repaired_kib" >"$verified_file"
		return 1
	fi
	# The peer has the time of a comparison that it ran as the primary.
	query_attribute "$verified_attribute" "$peer" || return
	! is_number "${value%% *}" || [ "${value%% *}" -lt "$scheduled_s" ] || [ "${value%% *}" -gt "$now_s" ] || scheduled_s=${value%% *}
	[ $((now_s - scheduled_s)) -ge $((verify_interval_days * 86400)) ]
}

is_takeover_unverified() {
	[ -n "$peer_crashed" ] && is_due takeover $schedule_interval_ms
}

# Starts a complete comparison if one has been requested or is due.
schedule_comparison() {
	may_verify && is_due request $request_interval_ms && query_attribute "$verify_attribute" "$self" || return 0
	case $value in
	requested) forget chosen && start_comparison requested ;;
	repair) : >"$runtime/chosen" && start_comparison repair ;;
	running* | repairing*) forget chosen && report_verification "failed the comparison was interrupted" ;;
	*) ! { is_takeover_unverified || is_comparison_due; } || start_comparison scheduled ;;
	esac
}
