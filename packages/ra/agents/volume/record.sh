# shellcheck shell=sh disable=SC2034,SC2154 # the variables are shared with the other files of the agent
# The cluster's record of which node has the only current copy. The policy engine promotes no other node.
#
# Each change is a compare-and-set that a quorum has on disk. Each claim has a new ID, so a release that is still in flight no longer matches.

# ask_record COMMAND ARGUMENT...: sets the variables `answered_*` and `unbound` from the record after the command.
ask_record() {
	record_command=$1 && shift
	record=$(systole-copies "$record_command" "$name" "$@" 9>&-) || return
	read -r answered_node answered_id answered_standing answered_witness unbound <<END
$record
END
	is_listed "$answered_standing" 'none claimed forced chosen' && [ -n "$answered_witness" ]
}

# Sets `holder`, `standing`, `forced`, `witness` and `claim_id`. Fails if the daemon does not respond.
read_record() {
	holder=none standing=none forced='' witness='' claim_id=''
	ask_record sole-copy || return 1
	[ "$answered_standing" != none ] || return 0
	holder=peer standing=$answered_standing witness=${answered_witness#-} claim_id=$answered_id
	[ "$answered_node" != "$self" ] || holder=self
	[ "$standing" = claimed ] || forced=yes
}

# with_record_lock COMMAND...: keeps the monitor's release and the handlers' claims apart. The command runs in a subshell.
with_record_lock() (
	exec 9>>"$runtime/record.lock"
	flock -w 20 9 && "$@"
)

# Whether the peer must obey the record, as of the daemon's last answer. If both sides can have quorum, it must be a member, fenced or shut down.
is_peer_bound() {
	! is_listed "$peer" "$unbound"
}

# Records this node, on condition that the record is still what read_record has found.
write_claim() {
	true >"$runtime/peer-stale" || log "cannot write $runtime/peer-stale"
	choose_witness
	distrust_peer_if_forced 9>&- || log "cannot write $recent_writes_file"
	is_peer_bound && write_record "$self" && is_peer_bound || return
	# The witness is a few seconds old, and the activity log has the writes since then.
	if [ -n "$shared_position" ] && [ "$peer_disk" != UpToDate ]; then save_recent_writes 9>&- || log "cannot write $recent_writes_file"; fi
	forget shared-position
	block_port || warn "cannot block port $port, so DRBD may reconnect before $peer has marked its copy as outdated"
}

# For a secondary that has just outdated itself. The primary would otherwise have no record until its next monitor. Call it with the lock.
record_peer() {
	read_record && read_state || return
	[ "$holder $disk" = 'none Outdated' ] || return 0
	recall_disk && read_position
	witness=$position
	write_record "$peer"
}

# write_record NODE: fails if the record has changed since read_record, or names another node.
write_record() {
	read -r nonce </proc/sys/kernel/random/uuid
	new_standing=claimed
	# An operator's decision must survive until DRBD considers the copy UpToDate.
	[ -z "$forced" ] || [ "$disk" = UpToDate ] || new_standing=forced
	ask_record claim "$1" "${claim_id:--}" "${nonce%%-*}" $new_standing "${witness:--}"
}

# Records this node if its copy is current. Call it with the lock.
claim() {
	read_record && read_state && has_current_data && write_claim
}

# Call it with the lock. It reads the facts again, because the link may have failed before the lock was taken.
release() {
	read_record && read_state || return
	! may_release || ask_record release "$self" "$claim_id"
}
