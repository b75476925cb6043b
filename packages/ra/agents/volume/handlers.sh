# shellcheck shell=sh disable=SC2034,SC2154 # the variables are shared with the other files of the agent
# The actions that the kernel runs through drbdadm, concurrently with those of the cluster.

# DRBD's exit code for "the peer has been outdated".
peer_outdated=4
# Long enough for the cluster to exclude a lost node. After that, the monitor keeps trying.
claim_wait_ms=30000
refused=3

decline() {
	warn "$1"
	exit 1
}

claim_for_writes() {
	read_record && read_state_in_handler || return 1
	# If the link is back, DRBD has resumed by itself.
	has_current_data && ! is_connected || return $refused
	write_claim
}

claim_for_resync() {
	forget undisturbed source
	read_record && read_state_in_handler && [ -z "$unproven" ] || return
	disk=UpToDate
	write_claim
}

# Runs before a primary writes without its peer. Writes stay suspended unless it succeeds, or until the peer has reconnected.
agent_fence_peer() {
	[ -z "$strict" ] || true >"$runtime/awaiting-peer"
	read_clock
	deadline_ms=$((now_ms + claim_wait_ms))
	until with_record_lock claim_for_writes; do
		[ $? != $refused ] || decline "not recorded as the only current copy: the peer has reconnected, or may have newer data"
		read_clock
		[ "$now_ms" -lt "$deadline_ms" ] || decline "writes stay suspended: the cluster cannot record the only current copy; check its quorum"
		sleep 0.3
	done
	[ -z "$strict" ] || decline "writes wait for $peer, because the volume is strict"
	return $peer_outdated
}

# Runs before this copy overwrites the peer's. If the link failed just as the peer became UpToDate, DRBD would not call
# fence-peer, so the record must exist beforehand.
agent_resync_source() {
	with_record_lock claim_for_resync || decline "resynchronization postponed: the cluster has not recorded this copy as the current one"
	# Without its disk, this node is already using the peer's outdated copy. A refusal makes DRBD drop the connection.
	{ read_state_in_handler && has_disk; } || decline "resynchronization canceled: this copy is no longer readable"
	forget peer-stale
	save_writes_since_resync
	true >"$runtime/resync-begun"
}

# Runs before the peer overwrites parts of this copy. DRBD reconnects by itself, also in a machine that has been restored with its
# memory, so each resynchronization needs a monitor's verdict.
agent_resync_target() {
	[ -e "$runtime/resync-allowed" ] || { read_state_in_handler && ! needs_proof_for_resync; } ||
		decline "resynchronization postponed until the next monitor has checked this copy"
	forget resync-allowed
	end_withholding || decline "resynchronization postponed: cannot remove $withheld_file"
}
