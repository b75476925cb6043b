# Decides what becomes of a server's files before it follows a primary, whose data then replaces its own. Prints one word:
#   replace   it has no data, or the primary has all of it
#   writes    it may have writes that the primary lacks, as a former primary does after a failover
#   dataset   no recent primary has written this data, so it may be the only copy
#
# Variables: `keys`; `id`, `offset` and `source` are the server's position, and `term` is 0 if the cluster does not know that ID. The
# input is the primary's `INFO replication`, which is empty if the primary did not respond. IDs are abbreviated.

BEGIN { FS = "[:\r]" }
{ info[$1] = $2 }

END {
	# The offset of an append-only file is only an estimate.
	is_contained = index(info["master_replid"], id) == 1 ||
		(index(info["master_replid2"], id) == 1 && source != "aof" && offset + 0 < info["second_repl_offset"] + 0)
	if (keys + 0 == 0 || (id != "" && is_contained)) print "replace"
	else print term + 0 == 0 ? "dataset" : "writes"
}
