# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Gathers the evidence on whether a copy is the one that left, and acts on the verdict. The copies exchange it in a node attribute,
# before DRBD connects them: STATE POSITION GENERATIONS [PROBLEM].

copy_attribute=volume-copy-$primitive
rollback_attribute=volume-rollback-$primitive

# Sets the facts that the monitors keep in files, where the handlers can read them too.
recall_proof() {
	unproven='' continued_alone='' shared_position='' unconfirmed='' comparing='' peer_stale='' source_kib='' peer_crashed=''
	read -r source_kib 2>/dev/null <"$runtime/source"
	[ ! -e "$crashed_peer_file" ] || peer_crashed=yes
	[ ! -e "$runtime/peer-stale" ] || peer_stale=yes
	[ ! -e "$runtime/unproven" ] || unproven=yes
	[ ! -e "$runtime/continued-alone" ] || continued_alone=yes
	read -r shared_position 2>/dev/null <"$runtime/shared-position"
	[ ! -e "$recent_writes_file" ] || unconfirmed=yes
	! is_alive "$runtime/compare.pid" || comparing=yes
}

# forget FILE...: removes files from the runtime directory. It starts no process unless one exists.
forget() {
	for file; do
		[ ! -e "$runtime/$file" ] || rm -f "$runtime/$file"
	done
}

# Whatever is attached next may be another disk, or an older state of the same one.
distrust_disk() {
	: >"$runtime/unproven"
	forget continued-alone resync-allowed position shared-position
}

# Notes a position that both copies have. `completed` must have been read before DRBD's state.
note_shared_position() {
	peer_is_current || return 0
	if [ "$role" != Primary ]; then
		forget shared-position
	elif [ -n "$completed" ] && [ "$completed" != "$shared_position" ]; then
		shared_position=$completed
		echo "$completed" >"$runtime/shared-position"
	fi
}

# A resynchronization can end, and its target can leave, between two monitors. No shared position then makes a claim save the last writes.
follow_resync() {
	if peer_is_current; then
		forget resync-begun
	elif has_lost_target; then
		[ "$peer_disk" != Inconsistent ] || forget resync-begun
		save_writes_since_resync
	fi
}

save_writes_since_resync() {
	[ -e "$runtime/resync-begun" ] || return 0
	if save_recent_writes 9>&-; then forget resync-begun; else log "cannot write $recent_writes_file"; fi
}

# Corrects `peer_stale` from what this monitor sees. That may be older than a handler's claim, so it looks again under the lock.
note_peer_state() {
	! must_correct_peer_stale || with_record_lock correct_peer_stale || log "cannot update $runtime/peer-stale"
}

correct_peer_stale() {
	read_state || return
	must_correct_peer_stale || return 0
	if [ -n "$peer_stale" ]; then forget peer-stale; else true >"$runtime/peer-stale"; fi
}

# The former primary may leave before the next monitor, as it does for a reboot.
note_position_before_promotion() {
	peer_is_current || return 0
	read_position
	[ -z "$position" ] || echo "$position" >"$runtime/shared-position"
}

# A repair by e2fsck can recreate the journal. The only current copy would then look rolled back at its next start.
lower_witness() {
	[ "$holder" = self ] && is_behind "$completed" "$witness" || return 0
	shared_position=$completed
	echo "$completed" >"$runtime/shared-position"
}

# Sets `witness` for a claim: a position that both copies have reached.
choose_witness() {
	if [ "$peer_disk" = Outdated ] && [ -n "$shared_position" ]; then
		# The peer has left gracefully. This node has written since then, even if it is no longer the primary.
		witness=$shared_position
	elif [ "$role $holder" = 'Secondary none' ] || [ "$holder $suspended $shared_position" = 'none fencing ' ]; then
		# Nothing has been written since the peer was lost. If only its disk was lost, that is copied again unless it has everything.
		recall_disk && read_position
		witness=$position
	elif [ -n "$shared_position" ]; then
		witness=$shared_position
	fi
}

# query_attribute NAME NODE: sets `value`, which is empty if the attribute is not defined. Fails if the daemon does not respond.
query_attribute() {
	value=$(attrd_updater -Q -n "$1" -N "$2" 2>/dev/null 9>&-) || [ $? = 105 ] || return
	value=${value#*value=\"} value=${value%\"*}
}

# Sets `peer_state`, `peer_position`, `peer_generations` and `peer_problem`.
read_peer_report() {
	peer_state='' peer_position='' peer_generations='' peer_problem=''
	query_attribute "$copy_attribute" "$peer" || return
	read -r peer_state peer_position peer_generations peer_problem <<END
$value
END
	is_number "$peer_position" || peer_position=''
}

publish_report() {
	name_copy_state
	publish_acknowledgment || return
	publish_attribute "$copy_attribute" "$copy_state ${position:--} ${generations:--}${connect_problem:+ $connect_problem}"
}

# Sets `verdict`, which is empty for a primary and for a connected copy, and publishes this copy's report.
assess_copy() {
	verdict='' position='' generations='' peer_problem=''
	if is_connected; then
		[ "$replication" != Established ] || forget resync-allowed continued-alone connect-problem
		[ -e "$runtime/was-connected" ] || : >"$runtime/was-connected"
		publish_report
		return
	fi
	[ ! -e "$runtime/was-connected" ] || { clear_verify_algorithm; forget was-connected source; }
	! has_disk || read_generations
	if ! has_disk; then
		publish_report
	elif [ "$role" = Primary ]; then
		lower_witness
		answer_clone
		publish_report
	else
		assess_secondary
	fi
}

assess_secondary() {
	[ "$disk" = Inconsistent ] || read_position
	if [ "$disk" = Consistent ] && has_diverged "$generations"; then
		continued_alone=yes
		: >"$runtime/continued-alone"
	fi
	publish_report && read_peer_report || return
	judge_copy
	if [ "$verdict" != connect ]; then
		forget resync-allowed
		return
	fi
	: >"$runtime/resync-allowed"
	if [ "$holder:$forced:$unproven" = self::yes ] && is_behind "$position" "$witness"; then report_rollback "$peer has no newer data"; fi
	[ -z "$unproven" ] || { unproven='' && forget unproven && publish_report; }
}

# DRBD overwrites a blank copy completely, whatever its history was.
blank_copy() {
	attempt "reset DRBD's metadata on $backing" metadata "$backing" apply-al &&
		attempt "reset DRBD's metadata on $backing" metadata "$backing" set-gi "$blank_generation:0:0:0:0:0:0:0:0:0:0" && sync -d "$backing"
}

step_reset() {
	# DRBD may have reconnected since the journal was read.
	read_state && ! is_connected || return
	warn "the copy on $backing is older than the one that was last in use, as after restoring a snapshot; it will be copied again from $peer"
	take_down && blank_copy && attach
}

# report_rollback DETAIL: the attribute is permanent, because lost data must still be reported after a reboot.
report_rollback() {
	warn "the only current copy has been rolled back, and $1; what $self wrote without $peer is lost"
	crm_attribute -N "$self" -l forever -n "$rollback_attribute" -v "$(date -u +%FT%TZ)" >&2 || log "cannot set the node attribute $rollback_attribute"
}

step_yield() {
	report_rollback "$peer has newer data"
	step_outdate
}

# Whether the configured disk has the ID of the peer's copy.
has_peer_id() {
	lowercase_id=$(echo "$peer_id" | tr A-F a-f)
	has_own_id "$own_disk"
}

# A disk with the peer's ID is either a clone, or the peer's own disk, attached to both machines. Only a clone falls behind.
adopt_clone() {
	if ! has_peer_id; then
		forget cloned
		return 1
	fi
	: >"$runtime/cloned"
	backing=$own_disk
	read_peer_report && scan_journal "$backing" && is_abandoned_clone || return
	# A journal that is being written can end early for one reader, but not at the same place for two.
	first_position=$position
	scan_journal "$backing"
	[ "$position" = "$first_position" ] && check_unused "$backing" || return
	warn "$backing is a clone of the disk of $peer; it becomes the copy of $self, and will be copied again"
	blank_copy && attempt "label $backing" metadata "$backing" write-dev-uuid "$own_id" && sync -d "$backing" && forget cloned
}

# The primary advances its journal, and reports its position, while the peer has a disk with this copy's ID.
answer_clone() {
	[ "$holder $suspended" = 'self no' ] && [ -n "$completed" ] || return 0
	query_attribute "$copy_attribute" "$peer" && [ "${value%% *}" = cloned ] || return 0
	position=$completed
	# shellcheck disable=SC2016 # the inner shell expands it
	is_alive "$runtime/touch.pid" || start_background "$runtime/touch.pid" /dev/null sh -c 'touch -c "$0" && sync -f "$0"' "$root"
}
