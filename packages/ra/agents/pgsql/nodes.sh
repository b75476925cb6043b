# shellcheck shell=sh
# The nodes of the resource, and what the cluster has recorded about them.
#
# The cluster's record of current copies gives each node a status, which shows which nodes have every acknowledged transaction:
#   LATEST          It does, and was the last primary.
#   STREAMING|SYNC  It does, because the primary waits for it.
#   FORCED          An operator has declared that it does.
#   DISCONNECT      It may not. An asynchronous standby has this status too.
#   HOLD            It may have transactions that the primary lacks, and waits for an operator.
#   REJOIN          An operator has allowed its data to be replaced.

self=${OCF_RESKEY_CRM_meta_on_node:-$(uname -n)}
others=''
for listed in ${OCF_RESKEY_node_list:-}; do
	[ "$listed" = "$self" ] || others=${others:+$others }$listed
done
# The other node that matters most: for a standby the primary, and for the primary its synchronous standby. read_statuses selects it.
peer=${others%% *}

is_pair() {
	[ "$others" = "${others%% *}" ]
}

# has_other_node LIST
has_other_node() {
	for listed in $others; do ! is_listed "$listed" "$1" || return 0; done
	return 1
}

# Sets `awaited` to the nodes that the agent has made commits wait for. Until a promotion, those are all other nodes.
read_awaited() {
	awaited=''
	! has_flag sync || read -r awaited <"$run_dir/sync" || awaited=$others
}

# copies COMMAND [ARGUMENT...]: sets `recorded` to the words NODE=STATUS, and `unbound` to the nodes that may obey another record.
copies() {
	copies_command=$1
	shift
	copies_answer=$(systole-copies "$copies_command" "$name" "$@") || return
	{ read -r recorded && read -r _ unbound; } <<END
$copies_answer
END
}

# find_status NODE: sets `listed_status`. Fails if the cluster no longer has that node.
find_status() {
	listed_status=" $recorded"
	case $listed_status in *" $1="*) listed_status=${listed_status#*" $1="} listed_status=${listed_status%% *} ;; *) return 1 ;; esac
}

read_own_status() {
	copies status && find_status "$self" && own_status=$listed_status
}

# is_node_bound NODE: whether that node is bound by this partition's changes. In a split brain of two nodes, both sides have quorum
# and accept them.
is_node_bound() {
	copies status && ! is_listed "$1" "$unbound"
}

# Sets `own_status`, `peer` and `peer_status`. `watched` are the other nodes, including one that has left node_list while commits wait
# for it. `removed` are those that the cluster no longer has. Fails if the cluster does not answer.
read_statuses() {
	read_own_status || return
	read_awaited
	watched=$others statuses='' removed='' peer_rank=-1
	for listed in $awaited; do is_listed "$listed" "$watched" || watched="$watched $listed"; done
	for listed in $watched; do
		find_status "$listed" || listed_status=DISCONNECT removed="$removed $listed"
		statuses="$statuses $listed=$listed_status"
		rank_status "$listed_status"
		[ "$rank" -le $peer_rank ] || peer=$listed peer_status=$listed_status peer_rank=$rank
	done
}

# recall_status NODE: sets `node_status` to what was last read or written.
recall_status() {
	node_status=${statuses#* "$1"=}
	node_status=${node_status%% *}
}

# select_current NODES: sets `current` to those that have every acknowledged transaction. Fails if there is none.
select_current() {
	current=''
	for listed in $1; do
		recall_status "$listed"
		! is_current "$node_status" || current=${current:+$current }$listed
	done
	[ -n "$current" ]
}

# set_status NODE STATUS: returns when the change is durable. It fails if the node's status has changed since it was read.
set_status() {
	if [ "$1" = "$self" ]; then node_status=$own_status; else recall_status "$1"; fi
	copies set-status "$1" "$node_status" "$2" || return
	case $1 in "$self") own_status=$2 ;; "$peer") peer_status=$2 ;; esac
	statuses=" $1=$2${statuses:-}"
}

# set_score NODE [SCORE]
set_score() {
	if [ -n "${2:-}" ]; then
		crm_attribute -N "$1" -l reboot -n "master-$name" -v "$2"
	else
		crm_attribute -N "$1" -l reboot -n "master-$name" -D >/dev/null
	fi
}

# are_members NODES: sets `unseen` to the first one that is not, and that has not been removed.
are_members() {
	partition=$(crm_node -p)
	for unseen in $1; do is_listed "$unseen" "$partition ${removed:-}" || return; done
}

# in_words NODES CONJUNCTION: prints their names for a message.
in_words() {
	echo "$1" | sed "s/ / $2 /g"
}
