# shellcheck shell=sh disable=SC2034,SC2154 # the variables are shared with the other files of the agent
# The decisions of the volume agent. They perform no I/O. DESIGN.md explains the rules.
#
# Facts:
#   role, disk, connection, replication, peer_disk, suspended   DRBD's state, in its own words
#   holder     who has the only current copy according to the cluster's record: self, peer or none
#   forced     set if a command has written that record, for a new volume or to promote an outdated copy
#   replaced   set if the parameters name another disk than the attached one

is_connected() {
	[ "$connection" = Connected ]
}

peer_is_current() {
	[ "$replication $peer_disk" = 'Established UpToDate' ]
}

peer_is_behind() {
	[ "$disk" = UpToDate ] && { [ "$peer_disk" = Outdated ] || [ "$peer_disk" = Inconsistent ]; }
}

# Whether this copy has every acknowledged write. After attaching, a copy that was last in sync is only Consistent until it has
# seen its peer. The record does not vouch for it: its disk may have failed unnoticed, just before the record's release.
has_current_data() {
	case $holder:$disk:$forced in
	peer:*) return 1 ;;
	*:UpToDate:*) return 0 ;;
	self:Consistent:yes | self:Outdated:yes) return 0 ;;
	*) return 1 ;;
	esac
}

may_be_primary() {
	# A primary whose disk has failed continues on the peer's disk, until the peer may take over.
	if [ "$role $holder" = 'Primary self' ] && peer_is_current; then return 0; fi
	if [ -n "$replaced" ] && [ "$holder" = none ] && peer_is_current; then return 1; fi
	has_current_data
}

# Whether this node must be recorded before its promotion. For an unknown peer, DRBD calls the fence-peer handler.
must_claim_for_promotion() {
	[ "$peer_disk" != DUnknown ] && ! peer_is_current
}

may_release() {
	[ "$holder" = self ] || return 1
	# DRBD has compared the copies, and the peer has everything: this node never wrote without it.
	if [ "$role $disk $forced" = 'Secondary Outdated ' ]; then return 0; fi
	# DRBD calls any copy UpToDate that is connected to a diskless secondary.
	peer_is_current && { [ "$disk" = UpToDate ] || [ "$role" = Primary ]; }
}

has_disk() {
	case $disk in Diskless | Failed | Detaching) return 1 ;; *) return 0 ;; esac
}

# Whether the primary can still read and write its data.
has_usable_data() {
	[ "$disk" = UpToDate ] || [ "$peer_disk" = UpToDate ]
}

# A primary whose disk has failed writes only to its peer, and cannot note that in the disk's metadata.
is_bypassing_disk() {
	[ "$role" = Primary ] && ! has_disk
}

has_caught_up() {
	[ "$disk" = UpToDate ] && { [ "$role" = Primary ] || peer_is_current; }
}

# is_complete GENERATION: whether DRBD's metadata marks a stopped copy as consistent. That flag follows the four identifiers.
is_complete() {
	case ${1#*:*:*:*:} in 1:*) return 0 ;; *) return 1 ;; esac
}

# Sets `step` to what the monitor does next, or to nothing.
choose_step() {
	step=''
	if may_release; then
		step=release
	elif [ "$role" = Primary ]; then
		choose_primary_step
	else
		choose_secondary_step
	fi
}

choose_primary_step() {
	has_current_data || return 0
	if [ "$suspended" != no ] && ! is_connected; then
		step=claim_and_resume
	elif [ "$holder" = none ] && ! peer_is_current; then
		step=claim
	elif [ "$connection" = StandAlone ]; then
		step=connect
	elif peer_is_current; then
		step=grow
	fi
}

choose_secondary_step() {
	if ! has_disk; then
		step=reattach
	elif [ -n "$replaced" ] && [ "$holder" != self ] && { [ "$peer_disk" = UpToDate ] || ! has_current_data; }; then
		step=reattach
	elif [ "$holder" = peer ] && ! is_connected && { [ "$disk" = UpToDate ] || [ "$disk" = Consistent ]; }; then
		step=outdate
	elif [ "$connection" = StandAlone ]; then
		step=connect
		[ "$holder" != peer ] || step=connect_discarding
	fi
}

# Sets `state`, `lag` and `cause` for the replication attribute. It also uses `peer`, `peer_endpoint`, `size_kib` and `unsynced_kib`.
describe_copy() {
	state=broken lag='' cause=''
	if ! has_disk; then
		cause=${disk_problem:-the disk has failed}
	elif [ "$role" = Primary ]; then
		state=''
	elif ! is_connected; then
		cause="not connected to $peer ($peer_endpoint)"
		case $disk:$holder in
		Inconsistent:*) cause="incomplete, and $cause" ;;
		Outdated:* | *:peer) cause="outdated, and $cause" ;;
		Consistent:*) cause="waiting for $peer ($peer_endpoint), which may have newer data" ;;
		esac
	elif [ "$disk $replication" = 'Inconsistent Established' ]; then
		cause="incomplete, and $peer has no complete copy either"
	elif [ "$disk" != UpToDate ]; then
		state=catching-up lag=$((unsynced_kib * 1024))B
		cause="resynchronizing, $((size_kib > unsynced_kib ? 100 * (size_kib - unsynced_kib) / size_kib : 0))% done"
	elif [ "$holder" = peer ]; then
		state=catching-up cause="waiting for $peer to confirm the resynchronization"
	else
		state=in-sync
	fi
}
