# shellcheck shell=sh
# Chooses the synchronous standby on the primary. A standby leaves the set of current nodes before commits stop waiting for it, and
# enters the set after they wait for it. While a working one is being replaced, commits wait for both.

# The time that an asynchronous standby has to become synchronous before a switchover to it.
handover_s=30

is_strict() {
	is_true "${OCF_RESKEY_strict_sync:-}"
}

# Sets `expected_names` to the value of synchronous_standby_names.
name_awaited() {
	read_awaited
	named=$awaited expected_names='' count=0
	[ -n "$named" ] || ! is_strict || named=$others
	for listed in $named; do expected_names="$expected_names,\"$listed\"" count=$((count + 1)); done
	expected_names=${expected_names#,}
	[ $count -le 1 ] || expected_names="$count($expected_names)"
}

# are_bound NODES
are_bound() {
	for listed in $1; do is_node_bound "$listed" || return; done
}

# exclude_others [SPARED]: succeeds only if no other node than these can be promoted.
exclude_others() {
	read_statuses || return
	rivals='' is_written=false
	for node in $watched; do is_listed "$node" "${1:-} $removed" || rivals="$rivals $node"; done
	! is_marked sole || select_current "$rivals" || return 0
	are_bound "$rivals" || return
	for node in $rivals; do
		recall_status "$node"
		is_current "$node_status" || [ "$node_status" = none ] || continue
		set_score "$node"
		set_status "$node" DISCONNECT && is_written=true || return
		report_replication catching-up '' "waiting for it to connect to $self" "$node"
	done
	# An earlier attempt may not have reached the other nodes. Changes arrive in order, so a new one confirms it.
	$is_written || copies confirm || return
	are_bound "$rivals" && read_statuses && ! select_current "$rivals"
}

# await_standbys NODES: makes commits wait for exactly these.
await_standbys() {
	stop_jobs barrier || return
	if [ -n "$1" ]; then set_flag sync "$1"; else clear_flag sync; fi && awaited=$1 && reload_settings
}

# await_only NODES: excludes all others first. With strict_sync and no node, commits keep waiting. The standbys are excluded all the
# same, so that they can be rebuilt, and the parameter changed at any time.
await_only() {
	exclude_others "$1" || return
	select_current "$1" || { mark sole && { discard_receipt || :; }; } || return
	for node in $awaited; do
		is_listed "$node" "$1" || { [ -z "$1" ] && is_strict; } || note "commits no longer wait for $node"
	done
	await_standbys "$1"
}

# The checkpointer is the process that makes commits wait, and it has read the new setting once it has completed a checkpoint.
# Every commit that did not wait lies before the position that this job prints.
agent_barrier() {
	sql_if_full 0 CHECKPOINT || { publish checkpoint-failed yes; return 1; }
	publish checkpoint-failed ''
	sql_if_full 0 'SELECT pg_current_wal_flush_lsn()'
}

# has_passed_barrier NODE
has_passed_barrier() {
	query_primary && name_awaited && read_sender "$1" || return
	[ "$standby_names $sync_state" = "$expected_names sync" ] && [ "$standby_end" != - ] || return
	barrier=$(grep -sxE '[0-9A-F]+/[0-9A-F]+' "$run_dir/barrier.out") || { start_job barrier && return 1; }
	[ "$(position "$standby_end")" -ge "$(position "$barrier")" ]
}

# admit_standby NODE: commits must be waiting for it. If it takes longer, the next monitor continues.
admit_standby() {
	wait_until 1 has_passed_barrier "$1" && unmark sole && set_status "$1" 'STREAMING|SYNC' || return
	stop_jobs barrier
	# Only its own monitor knows whether it deserves more. Two impaired servers would otherwise take turns without end.
	set_score "$1" $last_resort_score
	if [ "$is_replaying" = t ]; then report_replication in-sync '' '' "$1"; else report_replication catching-up '' 'replaying WAL' "$1"; fi
	note "$1 is the synchronous standby, and may be promoted"
}

# is_awaited_missing: whether commits wait for a standby that is not streaming, and that may only be reconnecting.
is_awaited_missing() {
	for node in $awaited; do is_streaming "$node" || is_listed "$node" "$departed" || return 0; done
	return 1
}

have_reconnected() {
	query_primary && ! is_awaited_missing
}

# read_condition NODE: sets `condition` to the state in that standby's own report.
read_condition() {
	condition=$(attribute "$1" reboot "replication-$name")
	condition=${condition%%[ :]*}
}

# judge_standbys WANTED: sets `must_release`, `retained` (the current standbys that may stay so) and `successor` (the one that should be
# synchronous). Among equals, that is the one with the most WAL.
judge_standbys() {
	must_release=false retained='' successor='' best_rank=0 best_end=0/0
	name_awaited
	[ "$standby_names" = "${expected_names:--}" ] && setting=expected || setting=unexpected
	for node in $watched; do
		recall_status "$node"
		is_listed "$node" "$awaited" && mode=sync || mode=alone
		is_listed "$node" "$others" && is_streaming "$node" && stream=streaming || stream=absent
		decide_supervision "$node_status" "$mode" "$setting" "$stream"
		[ "$verdict" != release ] || { must_release=true && continue; }
		! is_current "$node_status" || retained=${retained:+$retained }$node
		condition=unknown
		if [ "$node" = "$1" ]; then condition=wanted; elif [ "$stream" = streaming ] && ! is_pair; then read_condition "$node"; fi
		rank_standby "$node_status" "$mode" "$stream" "$condition"
		[ "$standby_end" != - ] || standby_end=0/0
		[ "$rank" -gt "$best_rank" ] ||
			{ [ "$rank" != 0 ] && [ "$rank" = "$best_rank" ] && [ "$(position "$standby_end")" -gt "$(position "$best_end")" ]; } || continue
		successor=$node best_rank=$rank best_end=$standby_end
	done
}

# supervise_standbys [WANTED] [STOPPING]: acts on the row of `primary_query` and on the statuses.
supervise_standbys() {
	departed=${2:-}
	review_slots "$present_slots"
	disconnect_silent_standbys
	! is_awaited_missing || wait_until 1 have_reconnected
	judge_standbys "${1:-}"
	chosen=$successor
	[ -z "$retained" ] || is_listed "$successor" "$retained" || chosen="$retained${successor:+ $successor}"
	for node in $awaited; do is_listed "$node" "$chosen" || must_release=true; done
	if $must_release; then
		await_only "$chosen" || return
	elif [ "$chosen" != "$awaited" ]; then
		await_standbys "$chosen" || return 0
	fi
	[ -n "$successor" ] && recall_status "$successor" && [ "$node_status" = DISCONNECT ] && admit_standby "$successor" || return 0
	[ "$chosen" = "$successor" ] || await_only "$successor"
}

# is_handed_over NODE
is_handed_over() {
	read_statuses && query_primary && supervise_standbys "$1" && [ "$awaited" = "$1" ] && select_current "$1"
}

# hand_over NODE: prepares a switchover to an asynchronous standby. If that fails, the report makes the cluster keep this primary.
hand_over() {
	! is_pair && read_condition "$1" && [ "$condition" = asynchronous ] || return 0
	wait_until "$handover_s" is_handed_over "$1" && return
	note "$1 has not become the synchronous standby within $handover_s s, so the switchover is postponed"
	report_replication catching-up '' "it has not become the synchronous standby within $handover_s s" "$1"
	return 1
}

# release_stopping NODES: commits do not wait for a standby that is being stopped, or has been fenced.
release_stopping() {
	read_awaited
	for node in $awaited; do
		is_listed "$node" "$1" || continue
		if ! is_pair && read_statuses && query_primary; then supervise_standbys '' "$1"; else await_only ''; fi
		return
	done
}
