# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Notices a disk that has stopped responding without returning errors, and asks whether the standby's disk still responds.

# "stalled SINCE" while this node's disk does not respond. A standby answers the primary with "responding SINCE".
stall_attribute=volume-stall-$primitive
disk_test_interval_ms=10000
# How long a demotion without a usable disk waits for the peer to reconnect, which saves this node from being fenced.
stranded_wait_ms=30000

# Runs in the background, because it blocks on a disk that hangs. Without it, an idle volume would have no request to wait for.
agent_test_disk() {
	recall_disk
	value=''
	[ "$VOLUME_ROLE" = Primary ] || query_attribute "$stall_attribute" "$peer"
	blockdev --flushbufs "$backing" && read_blocks 0 1 >/dev/null && sync -d "$backing" || return
	[ "${value%% *}" != stalled ] || publish_attribute "$stall_attribute" "responding ${value#* }"
}

start_disk_test() {
	has_disk && [ -z "$is_testing" ] && is_due disk-test $disk_test_interval_ms || return 0
	start_background "$runtime/disk-test.pid" /dev/null env VOLUME_ROLE="$role" "$agent_directory/volume" test-disk
}

# Sets `stalled_ms` to how long requests have been waiting for the disk, without any of them completing.
measure_stall() {
	stalled_ms=0 is_testing=''
	! is_alive "$runtime/disk-test.pid" || is_testing=yes
	read_clock
	if ! is_waiting_for_disk; then
		forget stall answered abandoned
	elif read -r stalled_since progress 2>/dev/null <"$runtime/stall" && [ "$progress" = "$read_kib $written_kib" ]; then
		stalled_ms=$((now_ms - stalled_since))
	else
		forget answered abandoned
		echo "$now_ms $read_kib $written_kib" >"$runtime/stall"
	fi
}

# Sets `answered_ms` to how long the peer's disk has been known to respond during this stall.
ask_peer_disk() {
	answered_ms=0
	if ! is_disk_hung; then
		! has_reported_stall || publish_attribute "$stall_attribute" recovered
		return
	fi
	publish_attribute "$stall_attribute" "stalled $stalled_since" && query_attribute "$stall_attribute" "$peer" || return
	if [ "$value" != "responding $stalled_since" ]; then
		forget answered
	elif read -r answered_at 2>/dev/null <"$runtime/answered"; then
		answered_ms=$((now_ms - answered_at))
	else
		echo "$now_ms" >"$runtime/answered"
	fi
}

has_reported_stall() {
	read -r _ reported _ 2>/dev/null <"$runtime/sent-$stall_attribute" && [ "$reported" = stalled ]
}

# The result of a primary's monitor.
report_stall() {
	if must_abandon_disk; then
		: >"$runtime/abandoned"
		refuse $OCF_FAILED_PROMOTED "$backing has not responded for $((stalled_ms / 1000)) s, and the copy on $peer is in sync [code=disk-hung]"
	else
		refuse $OCF_DEGRADED_PROMOTED "$backing does not respond; see: journalctl -k"
	fi
}

# The unmount would only block until its timeout. Detaching the disk by force makes the kernel panic if a request completes later.
check_releasable() {
	# A stop follows a demotion that has already waited.
	[ "$action" != demote ] || wait_while $stranded_wait_ms is_stranded || return
	! is_stranded || refuse $OCF_ERR_GENERIC "cannot unmount the volume, because it has no usable disk, and $peer is not connected" || return
	measure_stall
	[ ! -e "$runtime/abandoned" ] || ! peer_is_current ||
		refuse $OCF_ERR_GENERIC "cannot unmount the volume, because $backing does not respond"
}
