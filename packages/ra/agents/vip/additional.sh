# shellcheck shell=sh disable=SC2154
# The additional addresses, routes and rules of ocf:systole:vip. The agent sources this file only if there are any, so a
# single address does not pay for parsing it.
#
# They are handled as a list of items, one per line:
#
#   address ADDRESS PREFIX INTERFACE [LABEL]
#   route ARGUMENTS…
#   rule ARGUMENTS…
#
# `$applied_file` holds the list that was last applied, so that a reload or stop can remove items that are no longer
# configured. All addresses are changed by one `ip -batch`, and no process is started for an individual address.

# Sets `items` from the parameters. The interface of an address is `-` if it is the resource's own and not known yet.
parse_items() {
	items=
	for entry in $OCF_RESKEY_additional_ips; do
		parse_address "$entry" || {
			reason "parameter additional_ips: \"$entry\" is invalid; expected ADDRESS[/PREFIX][@INTERFACE[:LABEL]]"
			return $OCF_ERR_CONFIGURED
		}
		items="${items}address $address $prefix ${device:-${nic:--}}${suffix:+ $device:$suffix}$newline"
	done
	parse_commands route "$OCF_RESKEY_routes" && parse_commands rule "$OCF_RESKEY_rules"
}

parse_address() {
	address=${1%%@*} device='' suffix=''
	case $1 in *@*) device=${1#*@} && [ -n "$device" ] || return 1 ;; esac
	case $device in *:*) suffix=${device#*:} device=${device%%:*} ;; esac
	case $address in *:*) longest=128 ;; *) longest=32 ;; esac
	prefix=$longest
	case $address in */*) prefix=${address#*/} address=${address%%/*} ;; esac
	is_address "$address" && is_number "$prefix" && [ ${#prefix} -le 3 ] && [ "$prefix" -le $longest ] || return 1
	is_interface_name "$device" || return 1
	[ -z "$suffix" ] || { [ $longest = 32 ] && [ -n "$device" ] && is_label "$device:$suffix"; }
}

# parse_commands route|rule LIST
parse_commands() {
	kind=$1 remaining="$2;"
	while [ -n "$remaining" ]; do
		# shellcheck disable=SC2086 # normalizes white space
		set -- ${remaining%%;*}
		remaining=${remaining#*;}
		case $* in
		'') ;;
		-* | *[!a-zA-Z0-9\ .:/_@-]*)
			reason "parameter ${kind}s: \"$*\" is invalid; expected the arguments of \"ip $kind add\""
			return $OCF_ERR_CONFIGURED
			;;
		*) items="$items$kind $*$newline" ;;
		esac
	done
}

read_applied() {
	applied=
	[ -s "$applied_file" ] || return 0
	while read -r line; do applied=$applied$line$newline; done <"$applied_file"
}

# Sets `present` to the output of `ip` for all addresses.
list_addresses() {
	present=$(exec ip -o address show 2>&1) && return 0
	reason "the ip command (package iproute2) failed: $present"
	return $OCF_ERR_GENERIC
}

# is_present ADDRESS INTERFACE, after list_addresses.
is_present() {
	listing=$present canonical=$1
	case $1 in
	*:*.* | *[A-F]* | *:0[0-9a-f]* | 0[0-9a-f]*:* | *:0:0:* | *:0:0 | *::0* | *:0::*)
		# The kernel prints this IPv6 address differently.
		listing=$(exec ip -o address show to "$1/128" 2>/dev/null)
		canonical=${listing#* inet6 } canonical=${canonical%%/*}
		;;
	esac
	case $1 in *:*) needle="inet6 $canonical/" ;; *) needle="inet $canonical/" ;; esac
	case $listing in *": $2    $needle"*) ;; *) return 1 ;; esac
}

# Sets `missing` and `found` to the addresses of a list that are absent and present.
survey_addresses() {
	missing='' found=''
	list_addresses || return $?
	while read -r kind address prefix device _; do
		[ "$kind" = address ] || continue
		if is_present "$address" "$device"; then
			found="$found $address"
		else
			missing="$missing $address"
		fi
	done <<-END
		$1
	END
}

# Adds the addresses of `items`, and sets `announced` to their lines for the announcer.
add_addresses() {
	batch='' announced=''
	while read -r kind address prefix device item_label; do
		[ "$kind" = address ] || continue
		case $address in *:*) options=nodad ;; *) options=${item_label:+label $item_label} ;; esac
		batch="${batch}address replace $address/$prefix dev $device preferred_lft $preferred $options$newline"
		announced="$announced$newline$device $address"
	done <<-END
		$items
	END
	[ -n "$batch" ] || return 0
	message=$(
		exec ip -batch - 2>&1 <<-END
			$batch
		END
	) && return 0
	reason "could not add the additional addresses: ${message%%"$newline"*}"
	return $OCF_ERR_GENERIC
}

# rule_command add|del|show ARGUMENTS…: unlike `ip route`, `ip rule` does not derive the family from the addresses.
rule_command() {
	case $* in *:*:*) ip -6 rule "$@" ;; *) ip -4 rule "$@" ;; esac
}

# keepalived marks its routes with this protocol, and the kernel keeps two IPv4 routes that differ only in that.
# shellcheck disable=SC2086 # the arguments are separate words
delete_adopted_route() {
	case " $1" in *' proto'*) ;; *) ip route delete proto 18 $1 2>/dev/null ;; esac
}

# Adds the routes and rules of `items` that are missing. `prepend` never replaces one of the host's own routes. One that the
# kernel refuses is recorded for the monitor, because the addresses are useful without it.
# shellcheck disable=SC2086 # the arguments are separate words
add_routes_and_rules() {
	refusals=''
	while read -r kind arguments; do
		case $kind in
		route)
			message=$(ip route prepend $arguments 2>&1) &&
				if [ "$action" = monitor ]; then delete_adopted_route "$arguments" || :; fi
			;;
		rule)
			# The kernel accepts the same rule twice unless it has a priority.
			if existing=$(rule_command show $arguments 2>/dev/null); then
				[ -z "$existing" ] || continue
			elif [ "$action" = monitor ]; then
				# `ip` cannot look for this rule, so the result of the start still applies.
				refusals=$refusals$(grep -Fs "the rule \"$arguments\"" "$refused_file" && echo .)
				refusals=${refusals%.}
				continue
			else
				rule_command del $arguments 2>/dev/null
			fi
			message=$(rule_command add $arguments 2>&1)
			;;
		*) continue ;;
		esac && continue
		case $message in *'File exists'*) continue ;; esac
		refusals="${refusals}could not add the $kind \"$arguments\": ${message%%"$newline"*}$newline"
	done <<-END
		$items
	END
	[ -n "$refusals" ] || [ -s "$refused_file" ] || return 0
	printf '%s' "$refusals" >"$refused_file" || printf '%s' "$refusals" >&2
	return 0
}

# Removes the items of a list in reverse order, because deleting the first address of a subnet promotes all the others.
# Routes are not part of the batch, which would end at one that `ip` cannot parse.
# shellcheck disable=SC2086 # the arguments are separate words
remove_items() {
	batch='' devices=' '
	while read -r kind arguments; do
		case $kind in
		rule) rule_command del $arguments 2>/dev/null ;;
		route)
			# Without a protocol, the command deletes the first match, which is ours if both are present.
			ip route delete $arguments 2>/dev/null && delete_adopted_route "$arguments"
			;;
		address)
			prefix=${arguments#* } device=${prefix#* } device=${device%% *}
			[ -d "/sys/class/net/$device" ] || continue
			# Without a prefix length, ip deletes an IPv4 address whatever its length is.
			case ${arguments%% *} in *:*) prefix=/${prefix%% *} ;; *) prefix= ;; esac
			batch="address delete ${arguments%% *}$prefix dev $device$newline$batch"
			case $devices in *" $device "*) ;; *) devices="$devices$device " ;; esac
			;;
		esac
	done <<-END
		$1
	END
	[ -n "$batch" ] || return 0
	for device in $devices; do promote_secondaries "$device"; done
	# An item that is already gone causes an error, so the result is checked separately.
	ip -force -batch - >/dev/null 2>&1 <<-END
		$batch
	END
	restore_promotion
	survey_addresses "$1" || return $?
	[ -n "$found" ] || return 0
	reason "could not remove$found"
	return $OCF_ERR_GENERIC
}

# Makes the kernel match the parameters, without touching the items that stay.
apply_items() {
	parse_items || return $?
	read_applied
	obsolete=
	while read -r line; do
		case $newline$items in *"$newline$line$newline"*) ;; *) obsolete=$obsolete$line$newline ;; esac
	done <<-END
		${applied%"$newline"}
	END
	[ -z "$applied" ] || [ -z "$obsolete" ] || remove_items "$obsolete" || return $?
	remember_items
	add_addresses && add_routes_and_rules
}

remember_items() {
	need_state_dir
	printf '%s' "$items" >"$applied_file" || log "cannot write $applied_file; a reload will not remove obsolete items"
}

stop_items() {
	read_applied
	# The stop must succeed with invalid parameters, because they cannot have been applied.
	[ -n "$nic" ] || guess_nic
	parse_items 2>/dev/null || items=
	[ "$items" = "$applied" ] || items=$applied$items
	remove_items "$items" || return $?
	for file in "$applied_file" "$refused_file"; do
		[ ! -s "$file" ] || : >"$file"
	done
}

# Sets `missing` and `found` for the configured addresses.
survey_items() {
	[ -n "$nic" ] || guess_nic
	parse_items && survey_addresses "$items"
}
