# shellcheck shell=sh disable=SC2034,SC2154 # the variables are shared with the other files of the agent
# The cluster's record of which node has the only current copy: a constraint that forbids promotion on every other node.
#
# Each change is a compare-and-set that a quorum has on disk. Each claim gives the rule a new ID, so a release that is still
# in flight no longer matches.

record_id=drbd-fence-by-systole-$name.record

# Only an agent may write the record, so the call needs an instance. This one is no resource, so the daemon answers from the current
# configuration, even during a stop.
cib() {
	OCF_RESOURCE_INSTANCE=$record_id cibadmin "$@" 9>&-
}

# Sets `holder`, `forced`, `witness`, `alone_since` and `rule_id`. Fails if the daemon does not respond.
read_record() {
	holder=none forced='' witness='' rule_id='' alone_since=''
	record=$(cib --query --xpath "//rsc_location[@id='$record_id']/rule" 2>/dev/null) || { [ $? = 105 ] && return; } || return 1
	rule_id=${record#* id=\"} rule_id=${rule_id%%\"*} holder=peer
	case $record in *" value=\"$self\""*) holder=self ;; esac
	case $rule_id in "$record_id"-forced* | "$record_id-created") forced=yes ;; esac
	case $record in *"$record_id-node-at-"*) witness=${record#*"$record_id-node-at-"} witness=${witness%%\"*} ;; esac
	is_number "$witness" || witness=''
	case ${rule_id#"$record_id"} in *-since-*) alone_since=${rule_id##*-since-} ;; esac
}

own_rule() {
	rule_path="//rsc_location[@id='$record_id']/rule[@id='$rule_id'][expression[@value='$self']]"
}

# with_record_lock COMMAND...: keeps the monitor's release and the handlers' claims apart. The command runs in a subshell.
with_record_lock() (
	exec 9>>"$runtime/record.lock"
	flock -w 20 9 && "$@"
)

# Notes whether only one side of a partition can have quorum. The monitors do this, so that a failover does not have to ask.
note_quorum_mode() {
	case $(corosync-quorumtool -s) in
	*2Node* | '') policy=ignore ;;
	*) policy=$(crm_attribute -t crm_config -n no-quorum-policy -G -q -d stop) || policy=ignore ;;
	esac
	if [ "$policy" = ignore ]; then rm -f "$runtime/exclusive-quorum"; else : >"$runtime/exclusive-quorum"; fi
}

# Whether the peer must obey the record. If both sides can have quorum, it must be a member, fenced or shut down.
is_peer_bound() {
	[ -e "$runtime/exclusive-quorum" ] ||
		crm_mon --output-as=xml 9>&- | tr '\n' ' ' | grep -o "<node name=\"$peer\"[^>]*>" | grep 'pending="false"' | grep -q 'unclean="false"'
}

# Records this node, on condition that the record is still what read_record has found.
write_claim() {
	true >"$runtime/peer-stale" || log "cannot write $runtime/peer-stale"
	choose_witness
	distrust_peer_if_forced 9>&- || log "cannot write $recent_writes_file"
	is_peer_bound && write_rule "$self" && is_peer_bound || return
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
	write_rule "$peer"
}

# write_rule NODE
write_rule() {
	read -r nonce </proc/sys/kernel/random/uuid
	# An operator's decision must survive until DRBD considers the copy UpToDate.
	[ -z "$forced" ] || [ "$disk" = UpToDate ] || nonce=forced$nonce
	[ "$holder" != none ] || alone_since=$(date +%s)
	rule="<rule id=\"$record_id-${nonce%%-*}${alone_since:+-since-$alone_since}\" role=\"Promoted\" score=\"-INFINITY\">"
	rule="$rule<expression id=\"$record_id-node${witness:+-at-$witness}\" attribute=\"#uname\" operation=\"ne\" value=\"$1\"/></rule>"
	case $holder in
	self) own_rule && cib --replace --xpath "$rule_path" --xml-text "$rule" ;;
	none) create_record "$name-data" 2>/dev/null || { find_clone && create_record "$clone"; } ;;
	*) return 1 ;;
	esac
}

create_record() {
	cib --create --scope constraints --xml-text "<rsc_location id=\"$record_id\" rsc=\"$1\">$rule</rsc_location>"
}

# An operator may have renamed the clone.
find_clone() {
	clone=$(cib --query --no-children --xpath "//primitive[@id='$primitive']/..") || return
	clone=${clone#* id=\"} clone=${clone%%\"*}
}

delete_record() {
	own_rule && cib --delete --xpath "$rule_path/.."
}

# Records this node if its copy is current. Call it with the lock.
claim() {
	read_record && read_state && has_current_data && write_claim
}

# Call it with the lock. It reads the facts again, because the link may have failed before the lock was taken.
release() {
	read_record && read_state || return
	! may_release || delete_record
}
