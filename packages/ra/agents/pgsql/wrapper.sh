# shellcheck shell=sh
# The actions of a resource that has the parameter rep_mode. They run ocf:heartbeat:pgsql, and let a former primary start again if its
# data has not diverged. An earlier recipe set rep_mode for PostgreSQL 13 and earlier. Every other use of rep_mode
# goes with this file.
#
# That agent creates PGSQL.lock when it promotes a server, and refuses to start while the file exists. The lock is passed in two cases:
#   - The server shut down cleanly, and the new primary's timeline forked after its last record.
#   - No other server has been promoted since, or is about to be.

standard=${OCF_ROOT:-/usr/lib/ocf}/resource.d/heartbeat/pgsql
lock=$wrapper_dir/PGSQL.lock
# A server that has missed more promotions than this must be copied again.
forks_max=16

# Sets `self` and `own_status`, and describes the other nodes: `successor` was promoted last, `candidate` has a promotion score,
# and `peer` could get one. Fails if the cluster does not answer.
read_cluster() {
	successor='' candidate='' peer=''
	self=$(crm_node -n) && own_status=$(attribute "$self" forever "$name-data-status") || return
	for other in ${OCF_RESKEY_node_list:-}; do
		[ "$other" != "$self" ] || continue
		score=$(attribute "$other" reboot "master-$name") && status=$(attribute "$other" forever "$name-data-status") || return
		case $score in none | -*) ;; *) candidate=$other ;; esac
		case $status in LATEST) successor=$other ;; DISCONNECT) ;; *) peer=$other ;; esac
	done
}

is_last_primary() {
	# The status is still that of a standby if the node failed during its promotion.
	case $own_status in LATEST | 'STREAMING|SYNC') [ -z "$successor$candidate" ] ;; *) return 1 ;; esac
}

# Prints TIMELINE:POSITION for the end of each ancestor of this server's newest timeline.
own_forks() {
	for history in "$data"/pg_wal/*.history; do :; done
	[ ! -f "$history" ] || awk '/^[0-9]/ { print $1 ":" $2 }' "$history"
}

# After a clean shutdown, the checkpoint is the last record. Timelines fork between records, so a later fork includes it.
successor_has_all_data() {
	[ -n "$successor" ] && [ "$(control_value 'Database cluster state')" = 'shut down' ] || return
	forks=" $(attribute "$successor" forever "$name-forks") "
	# Two servers can use the same number for different timelines, so the start of this one must match too.
	origin=$(own_forks | tail -n 1)
	entry="${origin:+ $origin} $(control_value "Latest checkpoint's TimeLineID"):"
	case $forks in *"$entry"*) fork=${forks#*"$entry"} ;; *) return 1 ;; esac
	[ "$(position "${fork%% *}")" -gt "$(position "$(control_value 'Latest checkpoint location')")" ]
}

refuse_start() {
	reason "the data of this former primary may have diverged; replace it with a copy of the current primary (pg_basebackup), and only then delete $lock"
	return $OCF_ERR_GENERIC
}

# The lock stays, because another server may yet be promoted without this one's last records.
restart_last_primary() {
	mv "$lock" "$lock.held" || return $OCF_ERR_GENERIC
	"$standard" start
	result=$?
	mv "$lock.held" "$lock" || return $OCF_ERR_GENERIC
	[ $result = 0 ] || return $result
	if [ -z "$peer" ]; then
		crm_attribute -N "$self" -l reboot -n "master-$name" -v 1000 || return $OCF_ERR_GENERIC
		return
	fi
	# A monitor enters this server in the election, which the most advanced one wins. It may have ended during the start.
	"$standard" monitor && read_cluster && is_last_primary && return
	"$standard" stop
	refuse_start
}

agent_start() {
	[ -e "$lock" ] || exec "$standard" start
	if [ ! -x "$controldata" ]; then
		reason "$controldata is not installed; set the parameter pg_controldata"
		return $OCF_ERR_INSTALLED
	elif ! read_cluster; then
		reason "cannot read the replication status from the cluster"
		return $OCF_ERR_GENERIC
	elif is_last_primary; then
		restart_last_primary
	elif successor_has_all_data; then
		log "$successor has all data of this former primary; removing $lock"
		rm "$lock" && exec "$standard" start
	else
		refuse_start
	fi
}

agent_monitor() {
	"$standard" monitor || return
	# PostgreSQL does not stream to a standby that has diverged.
	if [ -e "$lock" ] && read_cluster && [ -n "$successor" ]; then
		case $own_status in STREAMING*) rm "$lock" ;; esac
	fi
	return $OCF_SUCCESS
}

# The forks are stored in the cluster, so that the former primary can rejoin even while this node is down.
agent_promote() {
	"$standard" promote || return
	crm_attribute -N "$(crm_node -n)" -l forever -n "$name-forks" -v "$(own_forks | tail -n $forks_max | xargs)" ||
		log "cannot store the timeline history, so the former primary will not rejoin automatically"
}

# The standard agent's validation edits postgresql.conf, so it must not run for a configuration that is only being checked.
agent_validate() {
	if is_true "${OCF_RESKEY_strict_sync:-}" || is_true "${OCF_RESKEY_require_tls:-}"; then
		reason "strict_sync and require_tls do not work with rep_mode; run \"systole postgresql setup\" on the primary first"
		return $OCF_ERR_CONFIGURED
	fi
	case ${OCF_RESKEY_rep_mode:-} in sync | async) return $OCF_SUCCESS ;; esac
	reason "rep_mode must be sync or async, or not set"
	return $OCF_ERR_CONFIGURED
}

[ "$1" != validate-all ] || run "$1"
if [ ! -x "$standard" ]; then
	reason "ocf:heartbeat:pgsql is not installed; install the package resource-agents"
	exit $OCF_ERR_INSTALLED
fi
case $1 in
start | stop | monitor)
	# A start was interrupted.
	[ ! -e "$lock.held" ] || mv "$lock.held" "$lock" || exit $OCF_ERR_GENERIC
	;;
esac
case $1 in
start | monitor | promote) run "$1" promote ;;
reload-agent) exit $OCF_SUCCESS ;;
*) exec "$standard" "$@" ;;
esac
