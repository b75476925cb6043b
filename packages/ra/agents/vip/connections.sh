# shellcheck shell=sh disable=SC2154
# Resets the TCP connections of ocf:systole:vip on the source of a planned move. The target has announced the addresses, so
# clients reconnect there, and this node still has them, so its kernel can send the resets. Unlike the tickle ACKs with which
# the new holder handles all remaining connections, these resets pass firewalls that check sequence numbers.

# The stop waits this many seconds at most, which is enough for tens of thousands of connections.
reset_timeout=0.5

# Sets `term` to the filter of `ss` for one local address.
source_term() {
	case $1 in *:*) term="src [$1/128]" ;; *) term="src $1/32" ;; esac
}

reset_connections() {
	filter=''
	for entry in "$ip" $OCF_RESKEY_additional_ips; do
		entry=${entry%%[/@]*}
		is_address "$entry" || return 1
		source_term "$entry"
		filter="${filter:+$filter or }$term"
	done
	filter="( $filter )"
	# A second copy of an address belongs to an IPVS real server, whose connections continue through the new director.
	present=$(exec ip -o address show) || return 1
	seen=' '
	while read -r _ _ _ address _; do
		address=${address%/*}
		case $seen in *" $address "*) source_term "$address" && filter="$filter and not $term" ;; esac
		seen="$seen$address "
	done <<-END
		$present
	END
	timeout -s KILL $reset_timeout ss --kill --tcp --numeric "$filter" >/dev/null
}
