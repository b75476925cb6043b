# shellcheck shell=sh disable=SC2034,SC2154 # the variables are the state files' and call.sh's
# The cluster's helper programs. The configuration has only the volume's clone and its record.

# Whether an XPath selects the record's rule. Each predicate in it must hold.
selects_rule() {
	[ -n "$holder" ] || return 1
	case $1 in "//rsc_location[@id='$recordId']/rule"*) ;; *) return 1 ;; esac
	case $1 in *"/rule[@id='$ruleId']"*) ;; *'/rule[@id='*) return 1 ;; esac
	case $1 in *"[@value='$holder']"*) ;; *'[@value='*) return 1 ;; esac
}

not_found() {
	die 105 'Call failed: No such device or address'
}

need_quorum() {
	[ -n "$quorum" ] || die 110 'Call failed: the partition has no quorum'
}

# store_rule XML: accepts only a rule that forbids promotion on every other node.
store_rule() {
	case $1 in *' role="Promoted" score="-INFINITY">'*' attribute="#uname" operation="ne" value="'*) ;; *) unsupported ;; esac
	new_id=${1#*<rule id=\"} new_holder=${1##* value=\"}
	new_witness=''
	case $1 in *-node-at-*) new_witness=${1#*-node-at-} ;; esac
	store cluster witness="${new_witness%%\"*}" ruleId="${new_id%%\"*}" holder="${new_holder%%\"*}"
}

create_record() {
	need_quorum
	[ -z "$holder" ] || die 108 'Call failed: File exists'
	case $1 in "<rsc_location id=\"$recordId\" rsc=\"$clone\">"*) ;; *) die 78 'Call failed: the resource does not exist' ;; esac
	store_rule "$1"
}

tool_cibadmin() {
	case $* in
	'--query --no-children --xpath //primitive'*) echo "<clone id=\"$clone\"/>" ;;
	'--query --xpath '*)
		selects_rule "$3" || not_found
		echo "<rule id=\"$ruleId\" role=\"Promoted\" score=\"-INFINITY\">"
		echo "  <expression id=\"$recordId-node${witness:+-at-$witness}\" attribute=\"#uname\" operation=\"ne\" value=\"$holder\"/>"
		echo '</rule>'
		;;
	'--create --scope constraints --xml-text '*) create_record "$5" ;;
	'--replace --xpath '*) need_quorum && { selects_rule "$3" || not_found; } && store_rule "$5" ;;
	'--delete --xpath '*/..) need_quorum && { ! selects_rule "$3" || store cluster holder= ruleId= witness=; } ;;
	*) unsupported ;;
	esac
}

tool_crm_attribute() {
	case $* in
	'-t crm_config -n no-quorum-policy -G -q -d stop') echo "$noQuorumPolicy" ;;
	"-N n1 -l forever -n $6 -v $8") need_quorum && printf %s "$8" >"stand-ins/attributes/$6" ;;
	"-N n1 -l forever -n $6 -D") need_quorum && rm -f "stand-ins/attributes/$6" ;;
	"-N n2 -l forever -n $6 -D") need_quorum ;;
	--promotion=*' -v '*) printf %s "$3" >stand-ins/attributes/promotion ;;
	--promotion=*' -D') rm -f stand-ins/attributes/promotion ;;
	*) unsupported ;;
	esac
}

tool_attrd_updater() {
	case $* in
	"-n $2 -U $4") printf %s "$4" >"stand-ins/attributes/$2" ;;
	"-n $2 -D") rm -f "stand-ins/attributes/$2" ;;
	"-Q -n $3 -N n2")
		case $3 in
		volume-copy-*) value=$peerReport ;;
		volume-acknowledged-*) value=$peerAcknowledged ;;
		volume-verified-*) value=$peerVerified ;;
		volume-kept-*) value=$peerKept ;;
		volume-stall-*) value=$peerStall ;;
		volume-key-*) value=$peerKeys ;;
		*) unsupported ;;
		esac
		[ -n "$value" ] || die 105 "attrd_updater: attribute $3 does not exist"
		echo "name=\"$3\" host=\"n2\" value=\"$value\""
		;;
	"-Q -n $3" | "-Q -n $3 -N n1")
		[ -e "stand-ins/attributes/$3" ] || die 105 "Could not query value of $3: attribute does not exist"
		echo "name=\"$3\" host=\"n1\" value=\"$(cat "stand-ins/attributes/$3")\""
		;;
	*) unsupported ;;
	esac
}

tool_corosync_quorumtool() {
	[ "$*" = -s ] || unsupported
	echo "Flags:            ${twoNode:+2Node }${quorum:+Quorate}"
	[ -n "$quorum" ] || return 2
}

tool_crm_mon() {
	[ "$*" = --output-as=xml ] || unsupported
	online=false pending=false unclean=false
	case $peer in member) online=true ;; pending) pending=true ;; unclean) unclean=true ;; esac
	echo '<node name="n1" id="1" online="true" pending="false" unclean="false" type="member"/>'
	echo "<node name=\"n2\" id=\"2\" online=\"$online\" pending=\"$pending\" unclean=\"$unclean\" type=\"member\"/>"
}
