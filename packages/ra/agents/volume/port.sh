# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Keeps DRBD from reconnecting by itself before the outdated copy has been marked as Inconsistent (withhold.sh). A claim blocks the
# replication port with routing rules, because a handler cannot call drbdsetup. The peer's acknowledgment of that claim unblocks it.

# The ID of the last claim that this copy is ready to connect under, or "-".
acknowledgment_attribute=volume-acknowledged-$primitive

# change_port_rule add|delete sport|dport ADDRESS PORT
change_port_rule() {
	case $3 in *:*) family=-6 ;; *) family=-4 ;; esac
	ip $family rule "$1" to "$3" ipproto tcp "$2" "$4" unreachable 9>&-
}

# Call it with the record's lock. Either node may open the connection, so both directions need a rule.
block_port() {
	[ -z "$strict" ] && ! is_connected || return 0
	for side in sport dport; do
		[ ! -e "$runtime/blocked-$side" ] || continue
		echo "$peer_address $port" >"$runtime/blocked-$side" && change_port_rule add $side "$peer_address" "$port" && continue
		forget "blocked-$side"
		return 1
	done
	# A connection that was established in the meantime must not be cut.
	! { read_state_in_handler && is_connected; } || unblock_port
}

is_port_blocked() {
	[ -e "$runtime/blocked-sport" ] || [ -e "$runtime/blocked-dport" ]
}

# The operator or a network manager may have deleted a rule.
unblock_port() {
	for side in sport dport; do
		read -r blocked 2>/dev/null <"$runtime/blocked-$side" || continue
		change_port_rule delete $side $blocked || { rules=$(ip $family rule list) && ! has_port_rule; } || return
		forget "blocked-$side"
	done
}

has_port_rule() {
	case $rules in *" to ${blocked% *} "*" $side ${blocked#* } unreachable"*) return 0 ;; *) return 1 ;; esac
}

# Call it with the lock, so that an acknowledgment of the previous claim does not count for a handler's next one.
unblock_port_if_safe() {
	read_record && read_state && read_peer_report && query_attribute "$acknowledgment_attribute" "$peer" || return
	unacknowledged=''
	# A peer with an earlier release acknowledges nothing.
	[ -n "$peer_state" ] && [ "${value:-$claim_id}" = "$claim_id" ] || unacknowledged=yes
	must_block_port || unblock_port
}

acknowledge_claim() {
	echo "$claim_id" >"$runtime/acknowledged"
}

publish_acknowledgment() {
	read -r acknowledged 2>/dev/null <"$runtime/acknowledged" || acknowledged=-
	if [ "$acknowledged" != "$claim_id" ] && may_acknowledge_claim; then acknowledge_claim && acknowledged=$claim_id; fi
	publish_attribute "$acknowledgment_attribute" "$acknowledged"
}
