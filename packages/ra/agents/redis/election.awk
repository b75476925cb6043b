# Decides whether the node `self` may be promoted while there is no primary. Prints nothing if so, and otherwise the reason.
#
# Each input line is `NODE loading` or `NODE TERM OFFSET SOURCE`. A later term beats any offset of an earlier one. SOURCE is:
#   memory    the server has been running since it was last connected, so it has everything that it ever received
#   snapshot  it has restarted, and may have lost writes
#   aof       it has restarted from an append-only file, which has no offset, so the offset is an estimate
#
# Variables: `members` were in sync, and the first is the last primary. The set was last changed at `term` and `floor`.
# `expected` is the number of servers that can start.

function is_ahead(a, b) {
	if (terms[a] != terms[b]) return terms[a] > terms[b]
	if (offsets[a] != offsets[b]) return offsets[a] > offsets[b]
	return (a in is_member) && sources[a] == "memory" && sources[b] != "memory"
}

# A primary is behind a replica only if its disk has lost writes, as after the restore of a snapshot. It wins a tie of the estimates.
# It has everything that a replica had when that left the set, if it has reached `floor`.
function is_covered(node) {
	if (node == primary || sources[node] != "aof" || sources[primary] != "aof") return 0
	return !is_ahead(node, primary) || (!(node in is_member) && terms[primary] == terms[node] && offsets[primary] >= floor + 0)
}

# A replica that has only just reconnected is not recorded yet, but may have everything that one of the members has.
function is_current(node,   i) {
	if (!size || node in is_member) return 1
	for (i = 1; i <= size; i++)
		if (sources[node] == "memory" && sources[list[i]] == "memory" && !is_ahead(list[i], node)) return 1
	return 0
}

function refuse(text) {
	print text
	exit
}

$2 == "loading" { loading = $1 }
NF == 4 { nodes[++count] = $1; terms[$1] = $2 + 0; offsets[$1] = $3 + 0; sources[$1] = $4 }

END {
	size = split(members, list, " ")
	for (i = 1; i <= size; i++) is_member[list[i]] = 1
	primary = list[1]
	if (!is_current(self)) refuse("it was not in sync with the last primary, " primary)
	if (is_covered(self)) refuse("the last primary, " primary ", has all of its data")
	for (i = 1; i <= count; i++)
		if (!is_covered(nodes[i]) && is_ahead(nodes[i], self)) refuse(nodes[i] " has newer data")
	if (sources[self] == "memory") exit
	if (loading != "") refuse("waiting for " loading " to load its data, which may be newer")
	# Before the first promotion, nothing is known about the data of a server that has not started.
	if (!size && count < expected + 0)
		refuse("waiting for all " expected " servers before the first promotion; only " count " of them started, and another may have data")
	for (i = 1; i <= size; i++)
		if (sources[list[i]] == "") refuse("waiting for " list[i] ", which may have newer data")
	has_lost_data = terms[self] < term + 0 || offsets[self] < floor + 0
	if (has_lost_data && count < expected + 0) refuse("it has restarted with old data, and a stopped replica may have newer data")
}
