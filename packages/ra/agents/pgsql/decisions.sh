# shellcheck shell=sh
# The agent's decisions, as tables. Each function maps facts to `verdict`, and reads and changes nothing else. The first matching row wins.
# The other files gather the facts and act on the verdict. STATUS is a value of the attribute that eligibility.sh describes.

is_current() {
	case $1 in LATEST | 'STREAMING|SYNC' | FORCED) ;; *) return 1 ;; esac
}

# decide_eligibility STATUS DATA RELIABILITY: whether this node may be promoted.
#   DATA         intact, replaced (outside the cluster), missing or rewinding
#   RELIABILITY  reliable or unreliable: whether STATUS can be outdated
decide_eligibility() {
	case $1,$2,$3 in
	*,rewinding,*) verdict=rewinding ;;
	*,missing,*) verdict=missing ;;
	FORCED,*) verdict=eligible ;;
	LATEST,intact,reliable | 'STREAMING|SYNC',intact,reliable) verdict=eligible ;;
	LATEST,replaced,* | 'STREAMING|SYNC',replaced,*) verdict=replaced ;;
	LATEST,* | 'STREAMING|SYNC',*) verdict=unreliable ;;
	*) verdict=stale ;;
	esac
}

# decide_overwrite STATUS PEER_STATUS COPY FILES: whether the records allow a rewind or a new copy.
#   COPY   sole if this node has acknowledged transactions alone, otherwise shared
#   FILES  none, known (the primary's database, which this agent has run here) or foreign
decide_overwrite() {
	case $1,$2,$3,$4 in
	REJOIN,LATEST,*) verdict=overwrite ;;
	*,sole,*) verdict=refuse ;;
	DISCONNECT,LATEST,*,none | DISCONNECT,LATEST,*,known) verdict=overwrite ;;
	*) verdict=refuse ;;
	esac
}

# decide_supervision PEER_STATUS MODE SETTING STREAM: what the primary does about its standby.
#   MODE     sync or alone: whether the agent has made commits wait
#   SETTING  expected or unexpected: the server's synchronous_standby_names
#   STREAM   streaming or absent
decide_supervision() {
	case $1,$2,$3,$4 in
	*,unexpected,*) verdict=run-alone ;;
	LATEST,alone,* | 'STREAMING|SYNC',alone,* | FORCED,alone,*) verdict=run-alone ;;
	*,sync,*,absent) verdict=run-alone ;;
	DISCONNECT,*,streaming) verdict=admit ;;
	*) verdict=continue ;;
	esac
}

# decide_election OWN RIVAL ORDER: whether this node becomes the first primary of a new cluster.
#   OWN, RIVAL  SYSTEM_ID:WAL_END or empty:0. RIVAL is none until the other node has published it
#   ORDER       first or second: this node's place in node_list
decide_election() {
	case ${1%:*},${2%:*} in
	*,none) verdict=wait ;;
	empty,*) verdict=missing ;;
	*,empty | *,"${1%:*}")
		if [ "${1#*:}" -gt "${2#*:}" ] || [ "${1#*:},$3" = "${2#*:},first" ]; then verdict=win; else verdict=lose; fi
		;;
	*) verdict=different ;;
	esac
}
