# shellcheck shell=sh
# Decides whether this node's data may be promoted or overwritten.
#
# The permanent node attribute PRIMITIVE-data-status records which nodes have every acknowledged transaction:
#   LATEST          It does, and was the last primary.
#   STREAMING|SYNC  It does, because the primary waits for it.
#   FORCED          An operator has declared that it does.
#   DISCONNECT      It may not.
#   HOLD            It may have transactions that the primary lacks, and waits for an operator.
#   REJOIN          An operator has allowed its data to be replaced.

# The gaps are larger than the usual stickiness of the floating address.
primary_score=1000 standby_score=500 last_resort_score=1

self=${OCF_RESKEY_CRM_meta_on_node:-$(uname -n)}
peer='' first_node=''
for listed in ${OCF_RESKEY_node_list:-}; do
	first_node=${first_node:-$listed}
	[ "$listed" = "$self" ] || peer=$listed
done

# Sets `own_status` and `peer_status`. Fails if the cluster does not answer.
read_statuses() {
	own_status=$(attribute "$self" forever "$name-data-status") && peer_status=$(attribute "$peer" forever "$name-data-status")
}

# set_status NODE STATUS: returns when the change is durable.
set_status() {
	crm_attribute -N "$1" -l forever -n "$name-data-status" -v "$2" || return
	if [ "$1" = "$self" ]; then own_status=$2; else peer_status=$2; fi
}

# set_score NODE [SCORE]
set_score() {
	if [ -n "${2:-}" ]; then
		crm_attribute -N "$1" -l reboot -n "master-$name" -v "$2"
	else
		crm_attribute -N "$1" -l reboot -n "master-$name" -D >/dev/null
	fi
}

has_usable_data() {
	[ -s "$data/PG_VERSION" ] && [ -s "$data/global/pg_control" ] && ! is_marked rewinding && ! is_marked replacing
}

# Sets `system_id`, and `durable_position`, which only grows unless the data is replaced.
read_control_file() {
	# shellcheck disable=SC2046 # one argument for each value
	set -- $(LC_ALL=C "$controldata" "$data" 2>/dev/null |
		sed -nE 's/^(WARNING).*/\1/p; s/^(Database system identifier|Latest checkpoint location|Minimum recovery ending location): *//p')
	[ $# = 3 ] || return
	system_id=$1 durable_position=$(position "$2") recovery_end=$(position "$3")
	[ "$recovery_end" -lt "$durable_position" ] || durable_position=$recovery_end
}

# The record identifies the data that this agent last saw. It is a symbolic link, which is replaced atomically and needs no disk block.
read_record() {
	record=$(readlink "$disk_dir/record")
}

store_record() {
	mkdir -p "$disk_dir" && ln -sfn "$system_id:$1" "$disk_dir/record"
}

# Accepts the present data as this node's copy.
reset_record() {
	read_control_file && store_record 0 && sync "$disk_dir" && clear_flag replaced
}

matches_record() {
	[ "${record%:*}" = "$system_id" ] && [ "${record#*:}" -le "$durable_position" ]
}

# The status in the cluster does not apply to a restored backup or a reinstalled node.
distrust_data() {
	set_flag replaced && unmark following
}

# Advances the record. An older one is still a valid lower bound, so it need not reach the disk.
update_record() {
	read_record && read_control_file || return 0
	if ! matches_record; then
		distrust_data
	elif [ "${record#*:}" != "$durable_position" ]; then
		store_record "$durable_position"
	fi
}

# Call it before each start.
check_record() {
	clear_flag replaced
	if read_record; then
		read_control_file && matches_record && return
	elif [ -e "$wrapper_dir/rep_mode.conf" ]; then
		# The resource had rep_mode until now, and ocf:heartbeat:pgsql maintains the same status.
		return 0
	fi
	distrust_data
}

latest_checkpoint() {
	checkpoint=$(control_value 'Latest checkpoint location') && [ -n "$checkpoint" ] && position "$checkpoint"
}

publish_checkpoint() {
	checkpoint=$(latest_checkpoint) && crm_attribute -N "$self" -l reboot -n "$name-checkpoint" -v "$checkpoint"
}

withdraw_attribute() {
	! has_cluster || attrd_updater -n "$name-$1" -D
}

# A standby is ahead of its primary if that machine was rolled back to a snapshot, together with its record.
is_behind_standby() {
	[ "$own_status $peer_status" = 'LATEST STREAMING|SYNC' ] && theirs=$(attribute "$peer" reboot "$name-checkpoint") &&
		is_number "$theirs" && own=$(latest_checkpoint) && [ "$own" -lt "$theirs" ]
}

is_two_node_mode() {
	# If the daemon does not answer, assume the mode with fewer guarantees.
	case $(corosync-quorumtool -s) in *2Node* | '') ;; *) return 1 ;; esac
}

# In two-node mode, a node that was started alone with `quorum proceed` may have missed its own removal.
is_status_reliable() {
	# shellcheck disable=SC3013 # dash, bash and BusyBox have -nt
	[ "$run_dir/met-peer" -nt "${SYSTOLE_SOCKET:-/run/systole/systole.sock}" ] && return
	case " $(crm_node -p) " in *" $peer "*) set_flag met-peer && return ;; esac
	is_marked sole || ! is_two_node_mode
}

# Sets `obstacle` if this node must not be promoted.
is_eligible() {
	if is_marked rewinding || is_marked rewound; then
		data_state=rewinding
	elif ! has_usable_data; then
		data_state=missing
	elif has_flag replaced; then
		data_state=replaced
	else
		data_state=intact
	fi
	is_status_reliable && reliability=reliable || reliability=unreliable
	decide_eligibility "$own_status" $data_state $reliability
	case $verdict in
	eligible) return 0 ;;
	rewinding) obstacle='the data is incomplete, because a rewind has not finished' ;;
	missing) obstacle="$data has no database" ;;
	stale) obstacle='it may lack acknowledged transactions' ;;
	replaced) obstacle="$data was replaced outside the cluster" ;;
	unreliable) obstacle="$peer has not been seen since this node started, and may have newer data" ;;
	esac
	return 1
}

# Publishes the promotion score of an eligible node.
offer_promotion() {
	if has_flag hung || impairment >/dev/null; then
		set_score "$self" $last_resort_score
	elif [ "$own_status" = 'STREAMING|SYNC' ]; then
		set_score "$self" $standby_score
	else
		set_score "$self" $primary_score
	fi
}

update_score() {
	if is_eligible; then offer_promotion; else set_score "$self"; fi
}

# Whether this node may have acknowledged transactions that the other node, which has superseded it, lacks.
is_held() {
	case $own_status in HOLD) ;; DISCONNECT) is_marked sole ;; *) return 1 ;; esac
}

# Whether everything that was acknowledged here is also on the primary, or has been given up by an operator.
may_overwrite() {
	read_statuses || return
	is_marked sole && copy=sole || copy=shared
	if ! has_files; then
		files=none
	elif read_record && [ "${record%:*}" = "$primary_id" ]; then
		files=known
	else
		files=foreign
	fi
	decide_overwrite "$own_status" "$peer_status" $copy $files
	[ "$verdict" = overwrite ]
}

has_files() {
	[ -e "$data/base" ] || [ -e "$data/global" ]
}
