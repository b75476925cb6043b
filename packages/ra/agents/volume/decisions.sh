# shellcheck shell=sh disable=SC2034,SC2154 # the variables are shared with the other files of the agent
# The decisions of the volume agent. They perform no I/O. DESIGN.md explains the rules.
#
# Facts:
#   role, disk, connection, replication, peer_disk, suspended   DRBD's state, in its own words
#   holder     who has the only current copy according to the cluster's record: self, peer or none
#   forced     set if a command has written that record, for a new volume or to promote an outdated copy
#   replaced   set if the parameters name another disk than the attached one
#   unsynced_kib      how much DRBD knows to differ from the peer
#   unproven          set from attaching a disk until judge_copy has accepted it
#   continued_alone   set if the metadata of a Consistent copy shows that it has written without its peer
#   shared_position   a position that both copies had, until a claim has stored it in the record
#   unconfirmed       set until the last writes before the peer left have been compared with its copy
#   peer_stale        set from a claim or a disconnect until a resynchronization begins, or this disk is seen in sync with the peer's
#   comparing         set while a comparison is running
#   verdict           what judge_copy has decided, or empty
#   source_kib        how much a complete comparison has found to differ, if this copy is known to be the right one
#   both_kept         set if both nodes have kept their versions of the differing blocks
#   peer_crashed      set from a takeover until the whole volume has been compared
#   withheld          set if the copy is Outdated, but marked as Inconsistent for DRBD
#   peer_state        the state in the peer's report, while this copy is a secondary that is not connected
#   unacknowledged    set until the peer has reported that it is ready to connect under the current record
#   strict            set if the volume requires two copies
#   exposed           set if the link must be encrypted, but the kernel would not enforce that
#   stalled_ms        how long requests have been waiting for the disk, without any of them completing
#   answered_ms       how long the peer's disk has been known to respond during that stall

stall_report_ms=15000
# Longer than a SCSI command's timeout, or the change to another path of a SAN.
stall_limit_ms=60000
# Disks that have stalled together do not recover at the same moment.
stall_lead_ms=20000

is_connected() {
	[ "$connection" = Connected ]
}

peer_is_current() {
	[ "$replication $peer_disk" = 'Established UpToDate' ]
}

# DRBD calls an outdated peer UpToDate if the source's disk fails just before their resynchronization begins.
has_only_stale_peer() {
	[ "$holder $peer_stale" = 'self yes' ] && ! has_disk
}

# Copies that reconnect without differences need no resynchronization. One that the peer has refused is not followed by a claim.
must_correct_peer_stale() {
	[ "$disk" = UpToDate ] || return 1
	if [ -n "$peer_stale" ]; then peer_is_current; else [ "$role $suspended" = 'Primary no' ] && ! is_connected; fi
}

# Whether the peer has left a resynchronization, which may have ended first.
has_lost_target() {
	[ "$disk" = UpToDate ] || return 1
	case $peer_disk in Diskless | Failed | Detaching) return 0 ;; *) ! is_connected ;; esac
}

# A comparison has found blocks that differ. That does not show which copy is wrong, so either may still be the primary.
peer_differs() {
	[ "$disk" = UpToDate ] && peer_is_current && [ "$unsynced_kib" != 0 ]
}

# A copy that has just returned, or whose node has crashed as the primary, may be a snapshot.
is_difference_unexplained() {
	[ "$role $holder $peer_crashed" = 'Primary none ' ]
}

is_source_of_repair() {
	peer_differs && [ "$source_kib" = "$unsynced_kib" ] && { [ "$holder" = self ] || [ "$role $holder" = 'Primary none' ]; }
}

# During a resynchronization, each new write also reaches both disks.
has_second_copy() {
	case $replication:$peer_disk in Established:UpToDate | SyncSource:* | PausedSyncS:*) return 0 ;; *) return 1 ;; esac
}

may_write() {
	[ -z "$strict" ] || has_second_copy
}

is_awaiting_second_copy() {
	[ "$role" = Primary ] && [ "$suspended" != no ] && ! may_write
}

# DRBD holds its requests while it is suspended. `is_testing` is set while the agent's own request is outstanding.
is_waiting_for_disk() {
	has_disk && { [ -n "$is_testing" ] || { [ "$suspended" = no ] && [ "$pending_requests" != 0 ]; }; }
}

is_disk_hung() {
	[ "$stalled_ms" -ge $stall_report_ms ]
}

# Giving up the disk may get this node fenced, so the peer must be able to do better.
must_abandon_disk() {
	[ "$stalled_ms" -ge $stall_limit_ms ] && [ "$answered_ms" -ge $stall_lead_ms ] &&
		[ "$role $holder $strict" = 'Primary none ' ] && peer_is_current
}

peer_is_behind() {
	[ "$disk" = UpToDate ] && { [ "$peer_disk" = Outdated ] || [ "$peer_disk" = Inconsistent ]; }
}

# Whether this copy has every acknowledged write. After attaching, a copy that was last in sync is only Consistent until it has
# seen its peer. The record does not vouch for it: its disk may have failed unnoticed, just before the record's release.
has_current_data() {
	case $holder:$disk:$forced in
	peer:*) return 1 ;;
	self:Consistent:yes | self:Outdated:yes) return 0 ;;
	*:UpToDate:*) [ -z "$unproven" ] ;;
	self:Consistent:) [ "$continued_alone:$unproven" = yes: ] ;;
	*) return 1 ;;
	esac
}

may_be_primary() {
	! has_only_stale_peer || return 1
	[ "$role" = Primary ] || may_write || return 1
	# A primary whose disk has failed continues on the peer's disk, until the peer may take over.
	if [ "$role $holder" = 'Primary self' ] && peer_is_current; then return 0; fi
	if [ -n "$replaced" ] && [ "$holder" = none ] && peer_is_current; then return 1; fi
	has_current_data
}

# Whether this node must be recorded before its promotion. For an unknown peer, DRBD calls the fence-peer handler.
must_claim_for_promotion() {
	[ "$peer_disk" != DUnknown ] && ! peer_is_current
}

# A primary without a disk has nothing to compare, and must be able to hand over.
must_confirm_peer() {
	{ [ -n "$unconfirmed" ] || peer_differs; } && [ "$holder $disk" = 'self UpToDate' ]
}

may_verify() {
	[ "$role $disk $holder $comparing" = 'Primary UpToDate none ' ] && peer_is_current && ! is_source_of_repair
}

may_release() {
	[ "$holder" = self ] || return 1
	# DRBD has compared the copies, and the peer has everything: this node never wrote without it.
	if [ "$role $disk $forced" = 'Secondary Outdated ' ]; then return 0; fi
	! must_confirm_peer || return 1
	if has_only_stale_peer; then return 1; fi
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

# Such a primary cannot claim the record, so only its peer's return can resume its writes.
is_stranded() {
	[ "$suspended" != no ] && ! is_connected && ! has_usable_data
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

# A withheld copy is overwritten whatever the generations say, so the peer must be a running primary with the record.
must_withhold() {
	[ "$holder:$strict" = peer: ] && { [ "$peer_state" = primary ] || [ "$peer_state" = connected ]; }
}

# DRBD never declares an Inconsistent copy UpToDate, and a disk that is attached later is marked before it connects.
may_acknowledge_claim() {
	[ "$holder" = peer ] && { [ -n "$withheld" ] || [ "$disk" = Inconsistent ] || ! has_disk; }
}

must_block_port() {
	[ "$role:$holder:$strict:$unacknowledged" = Primary:self::yes ] && ! is_connected
}

# Sets `step` to what the monitor does next, or to nothing.
choose_step() {
	step=''
	if [ -n "$exposed" ] && [ "$connection" != StandAlone ]; then
		step=disconnect
	elif [ "$role $suspended" = 'Primary user' ] && has_second_copy; then
		step=resume
	elif may_release; then
		step=release
	elif is_source_of_repair; then
		[ -n "$comparing" ] || [ -z "$both_kept" ] || step=repair
	elif must_confirm_peer && peer_is_current; then
		[ -n "$comparing" ] || step=confirm
	elif [ "$role" = Primary ]; then
		choose_primary_step
	else
		choose_secondary_step
	fi
	case $exposed:$step in yes:connect* | yes:withhold) step='' ;; esac
}

choose_primary_step() {
	if has_only_stale_peer && peer_is_current; then step=disconnect; fi
	has_current_data || return 0
	if [ "$suspended" = no ] && ! may_write; then
		step=suspend
	elif [ "$suspended" != no ] && ! is_connected && may_write; then
		step=claim_and_resume
	elif { [ "$holder" = none ] || [ -n "$shared_position" ]; } && ! peer_is_current; then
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
	elif [ -n "$unproven" ] && [ "$connection" != StandAlone ]; then
		step=disconnect
	elif [ "$verdict" = reset ] || [ "$verdict" = yield ]; then
		step=$verdict
	elif [ "$holder" = peer ] && ! is_connected && { [ "$disk" = UpToDate ] || [ "$disk" = Consistent ]; }; then
		step=outdate
	elif [ -n "$withheld" ] && ! is_connected && ! must_withhold; then
		step=restore
	elif [ "$disk:$withheld:$verdict" = Outdated::connect ] && must_withhold; then
		step=withhold
	elif [ "$holder:$strict:$disk:$peer_state" = peer::Outdated: ]; then
		# The peer may still be the primary, although its daemon is down.
		step=''
	elif [ "$connection $verdict" = 'StandAlone connect' ]; then
		step=connect
		[ "$holder" != peer ] || step=connect_discarding
	fi
}

# Sets `key_step` to the next step towards the same keys on both nodes, or to nothing. It uses these facts:
#   nonce, key_id             this node's random number, and the ID of the keys that follow from it and the peer's, if that is known
#   is_key_used               set if those keys have been added before, and have been replaced since
#   inbound_id, outbound_id   the newest key with which this node can receive, and the one with which it sends
#   peer_inbound_id, peer_outbound_id, has_old_keys
choose_key_step() {
	key_step=''
	if [ -z "$nonce" ] || [ -n "$is_key_used" ]; then
		key_step=renew
	elif [ -z "$key_id" ]; then
		return
	elif [ "$inbound_id" != "$key_id" ]; then
		key_step=receive
	elif [ "$outbound_id" != "$key_id" ]; then
		# A working link changes its key only when the peer can receive with the new one.
		{ is_connected && [ -n "$outbound_id" ] && [ "$peer_inbound_id" != "$key_id" ]; } || key_step=send
	elif [ -n "$has_old_keys" ] && { [ "$peer_outbound_id" = "$key_id" ] || ! is_connected; }; then
		key_step=retire
	fi
}

# The functions from here to describe_copy decide whether a copy is the one that left. They also use these facts:
#   position, generations   the copy's position in the journal, which may be unknown, and DRBD's four identifiers
#   witness                 the position that both copies had when the record was claimed, if the record has one
#   peer_state, peer_position, peer_generations   the peer's report. The state is empty without a report
#   cloned                  set if the configured disk has the ID of the peer's copy

# Sets `copy_state` for this copy's report.
name_copy_state() {
	if is_connected; then copy_state=connected; else
		case $role:$disk:$unproven in
		Primary:UpToDate:*) copy_state=primary ;;
		Primary:* | *:Inconsistent:*) copy_state=incomplete ;;
		*:UpToDate: | *:Consistent: | *:Outdated:) copy_state=proven ;;
		*:UpToDate:* | *:Consistent:* | *:Outdated:*) copy_state=unproven ;;
		*) copy_state=${cloned:+cloned} copy_state=${copy_state:-diskless} ;;
		esac
	fi
}

# is_behind POSITION OTHER: a write that was in flight at a power cut explains a difference of one. The journal's counter wraps around.
is_behind() {
	[ -n "$1" ] && [ -n "$2" ] && [ $((($2 - $1) & 0x1ffffffff)) -ge 2 ] && [ $((($2 - $1) & 0x100000000)) = 0 ]
}

# has_generation GENERATIONS ID: zero and the blank generation identify nothing, and the last bit of an ID is the node's role.
has_generation() {
	case ${2%?} in '' | 000000000000000) return 1 ;; esac
	case :$1 in *":${2%?}"*) return 0 ;; *) return 1 ;; esac
}

# has_diverged GENERATIONS: whether DRBD is tracking writes that the peer lacks. The second identifier is then their base.
has_diverged() {
	case ${1#*:} in '' | 0000000000000000:*) return 1 ;; *) return 0 ;; esac
}

# has_never_replicated GENERATIONS: whether a copy has data, but no history. The first synchronization adds one.
has_never_replicated() {
	case $1 in 0000000000000004:*) return 1 ;; esac
	case ${1#*:*:} in 0000000000000000:0000000000000000:*) return 0 ;; *) return 1 ;; esac
}

# has_moved_on GENERATIONS OTHER: whether the first copy has a generation that began after the copies were last together.
has_moved_on() {
	base=${1#*:}
	! has_generation "$2" "${1%%:*}" && { has_generation "$1" "${2%%:*}" || has_generation "$2" "${base%%:*}"; }
}

# Whether DRBD would refuse the connection with "Unrelated data". It remembers only the last few generations.
is_unrelated() {
	current=${generations%%:*} remaining=$generations:
	has_generation "$generations" "$current" && has_generation "$peer_generations" "${peer_generations%%:*}" || return 1
	# A resynchronization that began after the peer's report has changed the first four digits.
	current=${current#????}
	case ${peer_generations%:*:*} in *"${current%?}"*) return 1 ;; esac
	while [ -n "$remaining" ]; do
		! has_generation "$peer_generations" "${remaining%%:*}" || return 1
		remaining=${remaining#*:}
	done
}

is_peer_proven() {
	[ "$peer_state" = primary ] || [ "$peer_state" = proven ]
}

# A complete resynchronization makes any copy current, and an interrupted one has already been allowed.
needs_proof_for_resync() {
	[ "$disk" != Inconsistent ] && [ "$unsynced_kib" -lt "$size_kib" ]
}

is_abandoned_clone() {
	[ "$holder $peer_state" = 'peer primary' ] && is_behind "$position" "$peer_position"
}

# Sets `verdict` for a secondary that has a disk and is not connected:
#   connect   DRBD's own metadata can be trusted
#   wait      the peer's report is needed
#   reset     the copy must be overwritten completely
#   yield     the record names this copy, but the peer's is newer
judge_copy() {
	verdict=connect
	if [ "$holder $forced" = 'self yes' ]; then
		return
	elif [ "$disk" = Inconsistent ]; then
		! { is_peer_proven && is_unrelated; } || verdict=reset
	elif [ "$holder" = peer ]; then
		judge_by_witness
	elif [ "$holder" = none ] || is_behind "$position" "$witness" || { [ "$disk" != UpToDate ] && [ -z "$continued_alone" ]; }; then
		judge_by_peer
	fi
}

# An old copy is kept until there is a better one, because an operator may have to promote it.
judge_by_witness() {
	is_behind "$position" "$witness" || { [ -n "$witness" ] && [ -z "$position" ]; } || is_unrelated || return 0
	if is_peer_proven; then verdict=reset; else verdict='wait'; fi
}

# A copy that has moved on is never discarded for its position: its history has forked, or its journal has been recreated.
judge_by_peer() {
	case $peer_state in
	incomplete) return ;;
	proven | unproven) ;;
	*) verdict='wait' && return ;;
	esac
	if is_behind "$position" "$peer_position" && ! has_moved_on "$generations" "$peer_generations"; then
		if [ "$holder" = self ]; then verdict=yield; else verdict=reset; fi
	elif [ "$holder" = self ] || [ -z "$position" ] || [ -z "$peer_position" ]; then
		return
	elif is_behind "$peer_position" "$position"; then
		has_moved_on "$peer_generations" "$generations" || verdict='wait'
	elif [ -n "$unproven" ] && is_unrelated && { is_peer_proven || [ "$own_index" = 1 ]; }; then
		# The copies have the same contents, so either may be overwritten.
		verdict=reset
	fi
}

# Sets `cause` and `codes` for a secondary that has a disk and is not connected.
describe_disconnection() {
	cause="not connected to $peer ($peer_endpoint)" codes=disconnected
	if [ -n "$handler_problem" ]; then
		cause="cannot replicate: $handler_problem" codes='local-error'
	elif [ -n "$connect_problem" ]; then
		cause="cannot connect to $peer: $connect_problem" codes='local-error'
	elif [ -n "$peer_problem" ]; then
		cause="cannot connect, because of an error on $peer: $peer_problem" codes='peer-error'
	elif [ "$verdict" = wait ] && is_behind "$position" "$witness"; then
		cause="rolled back to an older state, and waiting for $peer"
		return
	elif [ "$holder" != peer ] && ! has_current_data && { [ "$disk" = Consistent ] || [ "$verdict" = wait ]; }; then
		cause="waiting for $peer ($peer_endpoint), which may have newer data"
		return
	fi
	case $disk:$holder in
	Inconsistent:*) cause="incomplete, and $cause" codes=incomplete,$codes ;;
	Outdated:* | *:peer) cause="outdated, and $cause" ;;
	esac
}

# Sets `state`, `lag`, `cause` and `codes` for the replication attribute. It also uses `peer`, `peer_endpoint`, `size_kib` and the problems.
describe_copy() {
	state=broken lag='' cause='' codes=''
	if ! has_disk; then
		cause='the disk has failed' codes='disk-failed'
		[ -z "$disk_problem" ] || cause=$disk_problem codes=${disk_code:-}
	elif is_disk_hung; then
		cause='the disk does not respond' codes=disk-hung
		[ "$disk" != Inconsistent ] || codes=incomplete,$codes
	elif [ "$role" = Primary ]; then
		state=''
	elif ! is_connected; then
		describe_disconnection
	elif [ "$disk $replication" = 'Inconsistent Established' ]; then
		cause="incomplete, and $peer has no complete copy either" codes=incomplete
	elif [ "$disk" != UpToDate ]; then
		state=catching-up lag=$((unsynced_kib * 1024))B codes=incomplete
		cause="resynchronizing, $((size_kib > unsynced_kib ? 100 * (size_kib - unsynced_kib) / size_kib : 0))% done"
	elif [ -n "$handler_problem" ]; then
		cause="cannot take over: $handler_problem" codes='local-error'
	elif [ "$holder" = peer ] || [ -n "$unproven" ]; then
		state=catching-up cause="waiting for $peer to confirm the resynchronization" codes=unconfirmed
	else
		state=in-sync
	fi
}
