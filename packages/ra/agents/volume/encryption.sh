# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Encrypts the replication link with IPsec in transport mode. The keys are derived from the cluster key and a random number of each node.

# "NONCE INBOUND OUTBOUND": this node's random number, and the IDs of the keys with which it can receive and with which it sends.
key_attribute=volume-key-$primitive
# A link that stays down gets new keys, in case a node has lost the old ones, or has been restored with old sequence numbers.
rekey_interval_ms=60000
# Longer than the kernel retransmits the data of a closed socket.
policy_linger_s=300

# Ties the policies to the keys. The offset avoids the small numbers that IKE daemons use.
request_id() {
	reqid=$((0x53000000 + minor))
}

# Runs the commands on standard input, so that no key appears in a command line.
run_xfrm() {
	ip -batch - 2>&1
}

# list_policies VERB "OWN PEER PORT" [LIMIT]: either node may open the connection.
list_policies() {
	request_id
	set -- "$1" $2 "$3"
	template="$5 tmpl proto esp reqid $reqid mode transport"
	[ "$1" != delete ] || template=''
	for side in sport dport; do
		echo "xfrm policy $1 src $2 dst $3 proto tcp $side $4 dir out $template"
		echo "xfrm policy $1 src $3 dst $2 proto tcp $side $4 dir in $template"
	done
}

# Whether a socket on the port may still send data.
has_open_socket() {
	grep -qsE ":$(printf %04X "$1") ([0-9A-F]+:[0-9A-F]{4} )?0[1489B] " /proc/net/tcp /proc/net/tcp6
}

# remove_encryption [linger]: a closed socket may still have data, which must not leave unencrypted.
remove_encryption() {
	read -r protected 2>/dev/null <"$runtime/protected" || return 0
	request_id
	list_policies update "$protected" "limit time-hard $policy_linger_s" | run_xfrm >&2 || return
	{ [ -n "$1" ] && has_open_socket "${protected##* }"; } || list_policies delete "$protected" | run_xfrm >&2 || return
	ip xfrm state deleteall reqid $reqid >&2 && forget protected nonce inbound outbound old-inbound has-received
}

# Makes the kernel drop the link's packets unless they are encrypted. Every monitor repeats it, in case the policies have been flushed.
require_encryption() {
	link="$own_address $peer_address $port"
	! read -r protected 2>/dev/null <"$runtime/protected" || [ "$protected" = "$link" ] || remove_encryption linger
	output=$(list_policies update "$link" | run_xfrm) && echo "$link" >"$runtime/protected"
}

# derive LABEL: sets `derived` to 64 hexadecimal digits.
derive() {
	derived=$(printf '%s\n' "$1 $key_material" | sha256sum) && derived=${derived%% *} && [ ${#derived} = 64 ]
}

# name_key SENDER_INDEX ID: sets `key_name` to what identifies a key in the kernel.
name_key() {
	if [ "$1" = "$own_index" ]; then key_name="src $own_address dst $peer_address"; else key_name="src $peer_address dst $own_address"; fi
	key_name="$key_name proto esp spi 0x8${2%??????????}$1"
}

# add_key SENDER_INDEX: unlike GCM, this cipher survives a repeated counter, as in a machine that has been restored with its memory.
add_key() {
	request_id
	name_key "$1" "$key_id"
	derive "cipher $1" && cipher_key=$derived && derive "integrity $1" || return
	output=$(echo "xfrm state add $key_name reqid $reqid mode transport replay-window 1024 flag esn" \
		"enc cbc(aes) 0x$cipher_key auth-trunc hmac(sha256) 0x$derived 128" | run_xfrm)
}

# delete_key SENDER_INDEX ID
delete_key() {
	name_key "$1" "$2"
	ip xfrm state delete $key_name >&2 || log "cannot delete the key $2"
}

key_step_renew() {
	read -r nonce </proc/sys/kernel/random/uuid && echo "$nonce" >"$runtime/nonce"
}

# A key is noted before it is added, so it is never added twice. Its sequence numbers would start again.
key_step_receive() {
	echo "$key_id" >>"$runtime/used-keys" && add_key $((1 - own_index)) || return
	[ -z "$inbound_id" ] || echo "$inbound_id" >>"$runtime/old-inbound"
	echo "$key_id" >"$runtime/inbound"
}

key_step_send() {
	echo "$key_id" >"$runtime/outbound" || return
	add_key "$own_index" || { echo "$outbound_id" >"$runtime/outbound"; forget nonce; return 1; }
	[ -z "$outbound_id" ] || delete_key "$own_index" "$outbound_id"
}

key_step_retire() {
	while read -r old_id; do delete_key $((1 - own_index)) "$old_id"; done <"$runtime/old-inbound"
	forget old-inbound
}

# Sets the facts for choose_key_step.
recall_keys() {
	nonce='' inbound_id='' outbound_id='' key_id='' is_key_used='' has_old_keys=''
	read -r nonce 2>/dev/null <"$runtime/nonce"
	read -r inbound_id 2>/dev/null <"$runtime/inbound"
	read -r outbound_id 2>/dev/null <"$runtime/outbound"
	[ ! -e "$runtime/old-inbound" ] || has_old_keys=yes
	[ -n "$nonce" ] && [ -n "$peer_nonce" ] || return 0
	if [ "$own_index" = 0 ]; then key_material="$nonce $peer_nonce"; else key_material="$peer_nonce $nonce"; fi
	key_material="$key_material $minor $cluster_secret"
	derive id || return
	key_id=${derived%????????????????????????????????????????????????}
	[ "$key_id" = "$inbound_id" ] || ! grep -qsx "$key_id" "$runtime/used-keys" || is_key_used=yes
}

# Sets `output` if it fails for a reason that the operator must fix.
exchange_keys() {
	output="cannot read $secret_file; restart the daemon, which writes it"
	read -r cluster_secret 2>/dev/null <"$secret_file" || return
	output=''
	query_attribute "$key_attribute" "$peer" || return
	read -r peer_nonce peer_inbound_id peer_outbound_id <<END
$value
END
	if is_connected || [ -z "$peer_nonce" ] || [ ! -e "$runtime/rekey-noted-at" ]; then
		read_clock
		echo "$now_ms" >"$runtime/rekey-noted-at"
	elif is_due rekey $rekey_interval_ms; then
		forget nonce
	fi
	for _ in renew receive send retire; do
		recall_keys && choose_key_step || return
		[ -n "$key_step" ] || break
		"key_step_$key_step" || return
	done
	recall_keys && publish_attribute "$key_attribute" "$nonce ${inbound_id:--} ${outbound_id:--}"
}

# A link that was established without encryption stays Connected for a few seconds, even if a firewall drops every packet.
has_received_data() {
	[ ! -e "$runtime/has-received" ] || return 0
	[ -n "$inbound_id" ] && name_key $((1 - own_index)) "$inbound_id" || return
	ip -s xfrm state get $key_name | grep -qE '^[[:space:]]*[1-9][0-9]*\(bytes\)' && : >"$runtime/has-received"
}

# Sets `exposed` if the link must be encrypted, but nothing enforces that, and `encryption_problem`.
protect_link() {
	exposed='' encryption_problem=''
	if [ -z "$encrypted" ]; then
		remove_encryption || log 'cannot remove the IPsec policies'
		return 0
	fi
	require_encryption || { exposed=yes output=${output:-cannot write $runtime/protected}; }
	[ -z "$exposed" ] && exchange_keys && return
	[ -z "$output" ] || encryption_problem="cannot encrypt the link with IPsec: ${output%%"$newline"*}"
	log "${encryption_problem:-cannot exchange keys with $peer}"
}
