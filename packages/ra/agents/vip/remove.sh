# shellcheck shell=sh disable=SC2154
# Removes the addresses, routes and rules of ocf:systole:vip. `state.ts` describes the files, and `settings.ts` the items.
# The parameters may be invalid, and the files may be missing. In the common case, the only program is one `ip`.

ip=$OCF_RESKEY_ip nic=$OCF_RESKEY_nic own_device='' named=''
# It becomes part of a batch of `ip`.
case $ip in *[!0-9a-fA-F:.]*) ip=invalid ;; esac
state=$state_dir/vip-$instance
announcement=${SYSTOLE_ANNOUNCEMENTS:-$state_dir/announcements}/$instance
newline='
'

# A stop waits this many seconds at most for the TCP resets, which is enough for tens of thousands of connections.
reset_timeout=0.5

agent_stop() {
	stop_announcing
	if [ -s "$state.moved" ] && read -r filter <"$state.moved"; then
		timeout -s KILL $reset_timeout ss --kill --tcp --numeric "$filter" >/dev/null ||
			log "could not reset all connections; that is left to the new node"
	fi
	empty "$state.moved"
	[ -n "$ip" ] || return $OCF_SUCCESS
	list_items
	[ -z "$items" ] || remove_items "$items" || return $?
	empty "$state.applied" "$state.refused"
	remove_addresses "$ip ${OCF_RESKEY_cidr_netmask:--} $nic"
}

# For an expired lease. Another node may take the address, so only a start brings it back.
agent_kill() {
	true >"$state.killed"
	empty "$state.moved"
	agent_stop
}

empty() {
	for file; do [ ! -s "$file" ] || true >"$file"; done
}

# A late announcement from this node would take the address back from the next one.
stop_announcing() {
	empty "$announcement" "$announcement.finding"
	[ -s "$state.pid" ] || return 0
	read -r pids <"$state.pid"
	for pid in $pids; do
		read -r name 2>/dev/null <"/proc/$pid/comm" && [ "$name" = arping ] && kill -s TERM -- "$pid"
	done
	empty "$state.pid"
}

# Sets `items` to those that are configured, followed by those that were applied. Each appears once.
list_items() {
	items=
	[ ! -s "$state.applied" ] || while read -r line; do items=$items$line$newline; done <"$state.applied"
	for entry in $OCF_RESKEY_additional_ips; do
		case $entry in *@*) ;; *) find_own_device && entry=$entry@$own_device ;; esac || continue
		address=${entry%%@*} device=${entry#*@}
		case $address in */*) ;; *:*) address=$address/128 ;; *) address=$address/32 ;; esac
		add_item address "${address%%/*}" "${address#*/}" "${device%%:*}"
	done
	add_commands route "$OCF_RESKEY_routes"
	add_commands rule "$OCF_RESKEY_rules"
}

add_item() {
	case $* in *[!a-zA-Z0-9\ .:/_@-]*) return 0 ;; esac
	case $newline$items in *"$newline$*$newline"*) ;; *) items=$*$newline$items ;; esac
}

add_commands() {
	rest="$2;"
	while [ -n "$rest" ]; do
		# shellcheck disable=SC2086 # normalizes white space
		set -- "$1" ${rest%%;*}
		rest=${rest#*;}
		[ $# = 1 ] || add_item "$@"
	done
}

# Sets `own_device` to the configured interface, or else the one that has the address, or else that of the route to it.
find_own_device() {
	own_device=${own_device:-$nic}
	[ -z "$own_device" ] || return 0
	find_copies "" "address show to $ip"
	own_device=${copies%%"$newline"*} own_device=${own_device##* }
	[ -z "$own_device" ] || return 0
	own_device=$(command ip -o route get "$ip" 2>/dev/null) || return 1
	own_device=${own_device#* dev } own_device=${own_device%% *}
	[ "$own_device" != lo ] || own_device=-
}

# shellcheck disable=SC2086 # the arguments are separate words
remove_items() {
	addresses=
	while read -r kind arguments; do
		case $kind:$arguments in
		# Deleting the first address of a subnet promotes all the others, so the order is reversed.
		address:*) addresses=$arguments$newline$addresses ;;
		rule:*:*:*) command ip -6 rule del $arguments ;;
		rule:*) command ip -4 rule del $arguments ;;
		route:*' proto'* | route:proto*) command ip route delete $arguments ;;
		# The first match is ours. A copy with protocol 18 is keepalived's.
		route:*) command ip route delete $arguments && command ip route delete proto 18 $arguments ;;
		esac 2>/dev/null
	done <<-END
		$1
	END
	remove_addresses "$addresses"
}

# remove_addresses LINES, each "ADDRESS PREFIX [INTERFACE]". The second round is for the copies that have another prefix
# length, or whose interface is not configured.
remove_addresses() {
	wanted='' queries='' copies='' named=''
	while read -r address prefix device _; do
		case $address in '' | *[!0-9a-fA-F:.]*) continue ;; esac
		[ -z "$device" ] || [ -d "/sys/class/net/$device" ] || continue
		case $address in *:*) whole=128 ;; *) whole=32 ;; esac
		case $whole/$prefix in
		*/[0-9] | */[12][0-9] | */3[0-2] | 128/[3-9][0-9] | 128/1[01][0-9] | 128/12[0-8]) ;;
		*) prefix=$whole ;;
		esac
		wanted="$wanted $address" named="$named $device"
		queries="${queries:+$queries$newline}address show ${device:+dev $device }to $address/$whole"
		[ -z "$device" ] || copies="$copies$address/$prefix $device$newline"
	done <<-END
		$1
	END
	[ -n "$wanted" ] || return $OCF_SUCCESS
	if ! delete_copies || { [ -n "$copies" ] && ! delete_copies; }; then
		# A failure of `ip` must not be mistaken for success.
		for one in $wanted; do
			is_own_address "$one" || continue
			reason "$one is on this node, but the ip command (package iproute2) failed: $output"
			return $OCF_ERR_GENERIC
		done
	fi
	[ -n "$copies" ] || return $OCF_SUCCESS
	# shellcheck disable=SC2086 # joins the lines
	reason "could not remove$(printf ' %s%.0s' $copies | sed 's,/[0-9]*,,g')"
	return $OCF_ERR_GENERIC
}

# Deletes `copies`, and sets it to those that remain. A move waits for this, so one process does both.
delete_copies() {
	deletions='' promoted=''
	while read -r address device; do
		[ -n "$address" ] || continue
		case $address in *:* | */32) ;; *) promote_secondaries "$device" ;; esac
		deletions="${deletions}address delete $address dev $device$newline"
	done <<-END
		$copies
	END
	find_copies "$deletions" "$queries"
	status=$?
	for setting in $promoted; do echo 0 >"$setting"; done
	return $status
}

# When the first IPv4 address of a subnet is deleted, the kernel deletes the others too, unless promote_secondaries is set.
promote_secondaries() {
	for setting in /proc/sys/net/ipv4/conf/all/promote_secondaries "/proc/sys/net/ipv4/conf/$1/promote_secondaries"; do
		# `read` reports a failure for these files although it has read the digit.
		promotes=1
		[ ! -e "$setting" ] || read -r promotes <"$setting"
		[ "$promotes" = 0 ] || return 0
	done
	promoted="$promoted $setting"
	echo 1 >"$setting"
}

# find_copies DELETIONS QUERIES: runs both, and sets `copies` to the lines "ADDRESS/PREFIX INTERFACE" that the queries find.
# A copy on lo or a tunnel belongs to an IPVS real server, unless that interface is named. Fails if the queries fail.
find_copies() {
	output=$(
		command ip -o -force -batch - 2>&1 <<-END
			$1$2
		END
	)
	status=$? copies=''
	while read -r _ device family address _; do
		case $family in inet | inet6) ;; *) continue ;; esac
		case $device in lo | tunl0 | ip6tnl0 | sit0 | gre0 | ip6gre0) is_listed "$device" "$named" || continue ;; esac
		copies="$copies$address $device$newline"
	done <<-END
		$output
	END
	[ $status != 0 ] && [ -z "$copies" ] || return 0
	# The deletion of an address that is already gone fails. An error of a query would come after that.
	failed=${output##*Command failed -:}
	# shellcheck disable=SC2086 # each deletion has five words
	set -- $1
	[ $status = 1 ] && is_number "$failed" && [ "$failed" -le $(($# / 5)) ]
}
