# shellcheck shell=sh disable=SC2034 # the variables are shared with the other files of the agent
# What the Redis servers of a clone know about each other through the cluster, and what each of them does about it.
#
# The primary keeps a record in a cluster property: the nodes that are in sync, and its recent replication IDs. Each new ID begins
# a term. The transient attribute NAME-position is `primary` on the primary. While there is none, it has each server's position.

name=${instance%%:*}
record_property=systole_${name}_REPL_INFO
max_lag=${OCF_RESKEY_max_lag:-10}
primary_score=1000
replica_score=100
# Data from before this many terms counts as older than any other.
terms_max=8
# The primary refuses writes when its replicas have been silent for longer than this. It outlasts a network outage of 3 s.
ack_limit_s=4

# Sets `self`, `positions`, `primary`, and the fields of the record: `term`, `floor`, `members` and `history`.
read_cluster() {
	self=${OCF_RESKEY_CRM_meta_on_node:-$(crm_node -n)} term=0 floor=0 members='' history=''
	record=$(crm_attribute -t crm_config -n "$record_property" -G -q -d none) || return
	for field in $record; do
		value=${field#*=}
		case $field in
		term=*) term=$value ;;
		offset=*) floor=$value ;;
		in-sync=*) members=$(echo "$value" | tr , ' ') ;;
		ids=*) history=$value ;;
		esac
	done
	read_positions
}

# attribute_values NAME: prints NODE VALUE for each node that has the attribute.
attribute_values() {
	attrd_updater -Q -A -n "$1" 2>/dev/null | sed -n 's/.* host="\(.*\)" value="\(..*\)"$/\1 \2/p'
}

read_positions() {
	positions=$(attribute_values "$name-position") primary='' own_position=''
	while read -r node value; do
		if [ "$node" = "$self" ]; then own_position=$value; elif [ "$value" = primary ]; then primary=$node; fi
	done <<END
$positions
END
}

# publish [POSITION]
publish() {
	if [ -n "$1" ]; then attrd_updater -n "$name-position" -U "$1"; else attrd_updater -n "$name-position" -D; fi
}

set_score() {
	crm_attribute --promotion="$instance" -v "$1"
}

is_member() {
	is_listed "$1" "$members"
}

# Prints the other servers that could be promoted now.
replicas_in_sync() {
	attribute_values "replication-$name" | awk -v self="$self" '$1 != self && $2 == "in-sync" { print $1 }'
}

# write_record REPLICAS: stores the replicas that are in sync, and begins a term if the server's replication ID is new.
write_record() {
	if [ "${history%%,*}" != "$replid" ]; then
		term=$((term + 1)) history=$(echo "$replid${history:+,$history}" | cut -d , -f "1-$terms_max")
	elif [ "$members" = "$self$1" ]; then
		return 0
	fi
	members=$self$1
	remember_position
	[ -z "$has_aof" ] || sync -d "$data/systole-position" "$data"
	crm_attribute -t crm_config -s systole-replication -n "$record_property" \
		-v "term=$term offset=$offset in-sync=$(echo "$members" | tr ' ' ,) ids=$history"
}

# term_of ID: sets `own_term`, which is 0 for data that no recent primary has written.
term_of() {
	own_term=$term older=$history,
	while [ "${older%%,*}" != "$1" ]; do
		own_term=$((own_term - 1)) older=${older#*,}
		[ -n "$older" ] || { own_term=0 && return; }
	done
}

# An append-only file has no replication ID or offset, so they are kept beside it, with its size. The directory belongs to Redis's user.
remember_position() {
	[ -n "$has_aof" ] && [ -n "$is_aof_current" ] && [ -z "$cannot_save$loading" ] || return 0
	recall_position
	# shellcheck disable=SC2016 # the inner shell expands its arguments
	[ "$kept_id $kept_offset $kept_keys $kept_size" = "$replid $offset $keys $aof_size" ] ||
		as_user sh -c 'echo "$2" >"$1.new" && mv "$1.new" "$1"' sh "$data/systole-position" "$replid $offset $keys$newline$aof_size" ||
		log "cannot write $data/systole-position"
}

recall_position() {
	kept_size=''
	{ read -r kept_id kept_offset kept_keys && { read -r kept_size || :; }; } 2>/dev/null <"$data/systole-position" &&
		is_number "$kept_offset" || kept_id=none kept_offset=0 kept_keys=0
}

# Sets `appended` to the bytes that the append-only file has gained since its position was recorded. A rewrite makes that unknown.
find_appended() {
	appended=0
	# shellcheck disable=SC3013 # dash, bash and BusyBox have -nt
	! is_number "$kept_size" || [ "$aof_size" -lt "$kept_size" ] || [ "$manifest" -nt "$data/systole-position" ] ||
		appended=$((aof_size - kept_size))
}

# Sets `position` to that of the server's data; see election.awk.
find_position() {
	term_of "$replid"
	if [ -e "$runtime/synchronized" ]; then
		# A primary changes its ID when the first replica connects, and may have failed before it recorded that.
		[ "$own_term" != 0 ] || ! is_member "$self" || own_term=$term
		position="$own_term $offset memory"
	elif [ "$own_term" != 0 ]; then
		position="$own_term $offset snapshot"
	elif [ -n "$has_aof" ] && recall_position && term_of "$kept_id" && [ "$own_term" != 0 ] && { [ $keys != 0 ] || [ "$kept_keys" = 0 ]; }; then
		find_appended
		position="$own_term $((kept_offset + appended)) aof"
	elif [ -n "$has_aof" ] && [ "$kept_id" != none ] && [ $keys != 0 ]; then
		# A rebuilt cluster knows no terms, but offsets continue across promotions.
		find_appended
		position="0 $((kept_offset + appended)) snapshot"
	else
		# Data from before the cluster has an offset only if it was replicated.
		position="0 $((keys == 0 ? 0 : offset + keys)) snapshot"
	fi
}

# Stops replication, so that the position is final, and publishes it.
enter_election() {
	if [ -n "$loading" ]; then
		position=loading
	else
		[ "$link" != up ] || : >"$runtime/synchronized"
		if [ -e "$runtime/following" ] || [ "$upstream" != 127.0.0.1 ]; then
			detach && read_info && rm -f "$runtime/following" || return
		fi
		find_position
	fi
	[ "$own_position" = "$position" ] || { publish "$position" && read_positions; }
}

# The cluster passes the number of servers that can start to every action but a monitor.
remember_expected() {
	[ -z "${OCF_RESKEY_CRM_meta_expected_instances:-}" ] || [ ! -d "$runtime" ] ||
		echo "$OCF_RESKEY_CRM_meta_expected_instances" >"$runtime/expected"
}

# Sets `objection` to the reason why this server may not be promoted, and fails if there is one.
may_be_promoted() {
	objection='it is loading its data'
	[ -z "$loading" ] || return
	objection=''
	! is_promotion_forced || return 0
	read -r expected 2>/dev/null <"$runtime/expected" || expected=${OCF_RESKEY_CRM_meta_clone_max:-1}
	objection=$(printf '%s\n' "$positions" | awk -f "${0%/*}/election.awk" -v self="$self" -v members="$members" \
		-v term="$term" -v floor="$floor" -v expected="$expected") || objection='the election failed'
	[ -z "$objection" ]
}

is_promotion_forced() {
	[ "$(crm_attribute -N "$self" -l forever -n "$name-data-status" -G -q -d none)" = FORCED ]
}

# An operator's decision applies to one promotion.
end_forced_promotion() {
	! is_promotion_forced || crm_attribute -N "$self" -l forever -n "$name-data-status" -D >&2
}

vote() {
	if may_be_promoted; then
		if is_promotion_forced; then set_score $primary_score; else set_score $replica_score; fi
		report_replication in-sync
	else
		set_score -INFINITY
		override="systole node attribute $self set $name-data-status FORCED"
		case $objection in
		*'to load its data'*) report_replication catching-up '' "$objection" ;;
		*'first promotion'*)
			report_replication catching-up '' "$objection. If fewer nodes run Redis, set clone-max. To use this server's data, run: $override"
			;;
		'it was not in sync'* | 'it has restarted'* | waiting*)
			current_node=$(replicas_in_sync | head -n 1)
			if [ -n "$current_node" ]; then
				report_replication broken '' "$objection; $current_node has the current data"
			else
				report_replication broken '' "$objection; if the newer data is permanently lost, run: $override"
			fi
			;;
		*) report_replication catching-up '' "$objection" ;;
		esac
	fi
}

# The file `following` has the time at which the link was last working, or was first tried.
follow() {
	read_clock
	if [ -z "$loading" ] && { [ "$upstream" != "$primary" ] || [ ! -e "$runtime/following" ]; }; then
		if ! keep_own_data; then
			report_replication broken '' "$objection"
			set_score -INFINITY
			return
		fi
		order REPLICAOF "$primary" "$port" && echo "$now_ms" >"$runtime/following" || return
		for _ in 1 2 3 4 5; do
			read_info || return
			[ "$link" != up ] || break
			sleep 0.05
		done
	fi
	[ -z "$own_position" ] || publish
	end_forced_promotion
	if [ "$link" = up ]; then
		: >"$runtime/synchronized"
		[ ! -e "$runtime/kept" ] || rm "$runtime/kept"
		remember_position
	fi
	# An idle primary sends a ping every 10 s.
	if [ -n "$is_copying$loading" ] || { [ "$link" = up ] && [ "$silent_s" -le 11 ]; }; then echo "$now_ms" >"$runtime/following"; fi
	if is_member "$self" && [ -e "$runtime/synchronized" ] && [ -z "$loading$cannot_save" ]; then
		set_score $replica_score
		if [ "$link" = up ]; then report_replication in-sync; else report_link; fi
	else
		set_score -INFINITY
		report_link
	fi
}

report_link() {
	read -r linked_ms <"$runtime/following"
	lag=$(((now_ms - linked_ms) / 1000))
	if [ -n "$cannot_save" ]; then
		report_replication broken '' "$(save_failure)"
	elif [ -n "$is_copying$loading" ]; then
		report_replication catching-up '' "copying the data from $primary"
	elif [ $lag -le "$max_lag" ]; then
		report_replication catching-up '' "synchronizing with $primary"
	else
		# The lag is rounded, because each change is replicated.
		report_replication broken "$((lag - lag % (lag < 60 ? 10 : 60)))s" "$(link_failure)"
	fi
}

save_failure() {
	full_disk "$data" || echo "Redis cannot save its data in $data; see $logfile"
}

link_failure() {
	full_disk "$data" && return
	cause=$(logged .) || cause="no response; see $logfile"
	case $cause in *AUTH* | *WRONGPASS*) cause="authentication failed; check masterauth in $config" ;; esac
	echo "cannot replicate from $primary: $cause"
}

# What a replica does in each monitor and notification.
tend_replica() {
	resume_aof
	if [ -n "$primary" ] && ! { [ -n "$loading" ] && [ ! -e "$runtime/following" ]; }; then follow; else enter_election && vote; fi
}

# A replica is in sync if, within max_lag, it had confirmed everything that the primary had at the monitor before.
tend_primary() {
	resume_aof
	[ "$own_position" = primary ] || publish primary
	set_score $primary_score
	read_clock
	read -r earlier_offset 2>/dev/null <"$runtime/offset" || earlier_offset=$offset
	echo "$offset" >"$runtime/offset"
	live=''
	for entry in $replicas; do
		read_field ip "$entry" || continue
		node=$item
		# Any client may call itself a replica, under any name. A silent one has an offset too.
		case $node in */*) continue ;; esac
		if is_leaving "$node" || ! replica_offset "$node" || [ "$ack_age_s" -gt $ack_limit_s ]; then continue; fi
		live="$live $node"
		if [ "$acknowledged" -ge "$earlier_offset" ] && [ "$ack_age_s" -le 2 ] &&
			{ is_member "$node" || attribute_values "replication-$name" | cut -d ' ' -f 1 | grep -qxF -- "$node"; }; then
			echo "$now_ms" >"$runtime/in-sync.$node"
		fi
	done
	remember_position
	read -r awaited 2>/dev/null <"$runtime/awaited" || awaited=''
	# While writes are refused, a lost replica does not get max_lag to return.
	[ "$(count "$live")" -ge "$(acks_needed "$awaited")" ] || for node in $awaited; do
		is_listed "$node" "$live" || rm -f "$runtime/in-sync.$node"
	done
	# A promotion shows that no other server is promoted.
	[ "$action" = promote ] && former='' || former=$members
	record_replicas && is_recorded=true || is_recorded=false
	choose_awaited
	await_replicas "$chosen"
	$is_recorded
}

count() {
	# shellcheck disable=SC2086 # one argument for each word
	set -- $1
	echo $#
}

# acks_needed REPLICAS: with the primary, this many are a majority of the servers.
acks_needed() {
	echo $((($(count "$1") + 1) / 2))
}

# Sets `chosen` to the replicas that writes depend on. One that could be promoted is released only when the cluster has recorded
# that it cannot, which a primary that is cut off never achieves. After a promotion, each gets max_lag to connect.
choose_awaited() {
	chosen=''
	for node in $awaited $former $current; do
		if [ "$node" = "$self" ] || is_listed "$node" "$chosen"; then
			continue
		elif is_listed "$node" "$current"; then
			is_listed "$node" "$awaited $live" || continue
		elif $is_recorded && is_node_bound "$node"; then
			continue
		fi
		chosen="$chosen${chosen:+ }$node"
	done
}

# await_replicas REPLICAS: manages min-replicas-to-write, unless the configuration file sets it. Sets `is_unguarded` if that fails.
await_replicas() {
	read -r awaited 2>/dev/null <"$runtime/awaited" || awaited=''
	[ "$1" != "$awaited" ] && [ -z "$configured_minimum" ] || return 0
	order CONFIG SET min-replicas-max-lag $ack_limit_s && order CONFIG SET min-replicas-to-write "$(acks_needed "$1")" &&
		echo "$1" >"$runtime/awaited" || is_unguarded=1
}

# Whether the cluster has announced the stop of this replica within max_lag.
is_leaving() {
	read -r announced_ms 2>/dev/null <"$runtime/leaving.$1" && [ $((now_ms - announced_ms)) -le $((max_lag * 1000)) ]
}

# is_held_elsewhere STOPPING_NODES: whether another server that is in sync has saved its data, or keeps running. Sets `is_undecided`
# if one is still stopping. After a stop, the attribute NAME-saved is `yes` or `no`.
is_held_elsewhere() {
	is_undecided=''
	read_cluster || return
	saved=$newline$(attribute_values "$name-saved")$newline
	running=$({ replicas_in_sync && echo "$positions" | awk '$2 == "primary" || $4 == "memory" { print $1 }'; } | xargs)
	for node in $members; do
		[ "$node" != "$self" ] || continue
		case $saved in *"$newline$node yes$newline"*) return 0 ;; *"$newline$node no$newline"*) continue ;; esac
		if is_listed "$node" "$1"; then is_undecided=1; elif is_listed "$node" "$running"; then return 0; fi
	done
	return 1
}

# publish_saved [yes|no]
publish_saved() {
	if [ -n "$1" ]; then attrd_updater -n "$name-saved" -U "$1"; else attrd_updater -n "$name-saved" -D; fi
}

# While the primary refuses the agent, the replicas report on their links. One that loses its link must still leave the record.
tend_unreadable_primary() {
	[ "${members%% *}" = "$self" ] || return 0
	replid=${history%%,*} offset=$floor has_aof=''
	read_clock
	for node in $(replicas_in_sync); do ! is_member "$node" || echo "$now_ms" >"$runtime/in-sync.$node"; done
	record_replicas
}

# Records the replicas that were seen in sync within max_lag.
record_replicas() {
	current=''
	for file in "$runtime"/in-sync.*; do
		if read -r seen_ms 2>/dev/null <"$file" && [ $((now_ms - seen_ms)) -le $((max_lag * 1000)) ]; then
			current="$current ${file##*/in-sync.}"
		fi
	done
	write_record "$current"
}
