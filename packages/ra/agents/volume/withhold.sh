# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Keeps a primary from using this outdated copy. DRBD declares an Outdated copy UpToDate if the primary's disk fails between their
# connection and the resynchronization, but never an Inconsistent one. The copy is therefore marked as Inconsistent in advance.

# The copy's ID and generation. It exists from that mark until a resynchronization begins, and shows that the data is still complete.
withheld_file=/var/lib/drbd/systole-$name.withheld

# Sets `withheld`. For all other decisions, the copy is still Outdated.
recall_withheld() {
	withheld=''
	[ "$disk" != Inconsistent ] || [ ! -e "$withheld_file" ] || withheld=yes disk=Outdated
}

# name_generation GENERATIONS: the last digit includes the node's role.
name_generation() {
	generation_name=${1%%:*}
	generation_name="$own_id ${generation_name%?}"
}

# is_withheld_copy GENERATIONS: a resynchronization changes the generation first, and the file may be older than the disk.
is_withheld_copy() {
	name_generation "$1"
	grep -qsx "$generation_name" "$withheld_file"
}

end_withholding() {
	[ ! -e "$withheld_file" ] || { rm "$withheld_file" && sync -d "${withheld_file%/*}"; }
}

# Call it before the disk is attached.
check_withheld_file() {
	[ -e "$withheld_file" ] || return 0
	generation=$(metadata "$backing" get-gi) || return 0
	is_withheld_copy "$generation" || end_withholding
}

# mark_consistent 0|1: sets that flag in the metadata of the detached disk. The flags that follow it, and the bitmap, stay as they are.
mark_consistent() {
	metadata "$backing" apply-al && generation=$(metadata "$backing" get-gi) || return
	flags=${generation#*:*:*:*:}
	metadata "$backing" set-gi "${generation%"$flags"}$1:${flags#*:}" && sync -d "$backing"
}

# DRBD may have reconnected since the decision, and begun to overwrite the copy.
is_still_outdated() {
	{ [ "$connection" = StandAlone ] || step_disconnect; } && read_state && [ "$disk" = Outdated ]
}

note_withheld() {
	read_generations && name_generation "$generations" &&
		echo "$generation_name" >"$withheld_file" && sync -d "$withheld_file" "${withheld_file%/*}"
}

# A node whose root file system is full must still get its second copy.
step_withhold() {
	is_still_outdated || return
	note_withheld || { acknowledge_claim; step_connect_discarding; return 1; }
	take_down || return
	mark_consistent 0 || log "cannot mark $backing as inconsistent"
	attach
}

step_restore() {
	is_still_outdated && take_down || return
	check_withheld_file
	[ ! -e "$withheld_file" ] || { mark_consistent 1 && end_withholding; } || log "cannot mark $backing as consistent"
	attach
}
