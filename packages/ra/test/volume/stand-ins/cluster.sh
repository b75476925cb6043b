# shellcheck shell=sh disable=SC2034,SC2154 # the variables are the state files' and call.sh's
# The cluster's helper programs. The cluster has only one volume.

need_quorum() {
	[ -n "$quorum" ] || die 110 'Call failed: the partition has no quorum'
}

# expect_record NODE ID
expect_record() {
	[ "${claimId:--}" = "$2" ] && [ "${holder:-$1}" = "$1" ] || die 103 'the record of the volume wiki has changed'
	need_quorum
}

# store_claim NODE NONCE STANDING WITNESS
store_claim() {
	case $standing:$3 in forced:forced | chosen:forced) standing=forced ;; *) standing=claimed ;; esac
	holder=$1 claimId=$recordId-$2 witness=${4#-}
	[ $standing = claimed ] || claimId=$recordId-forced$2
}

tool_systole_copies() {
	case $#:$1:$2 in
	2:sole-copy:wiki) ;;
	7:claim:wiki) expect_record "$3" "$4" && store_claim "$3" "$5" "$6" "$7" ;;
	4:release:wiki) expect_record "$3" "$4" && holder='' claimId='' standing=none witness='' ;;
	*) unsupported ;;
	esac
	[ "$1" = sole-copy ] || store cluster holder="$holder" claimId="$claimId" standing="$standing" witness="$witness"
	[ "$1" = sole-copy ] || unbound=${unboundAfterChange:-$unbound}
	echo "${holder:--} ${claimId:--} $standing ${witness:--}${unbound:+ $unbound}"
}

tool_crm_attribute() {
	case $* in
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
