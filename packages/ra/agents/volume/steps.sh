# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Carries out the steps that decisions.sh chooses, and reports the result to the cluster.

promotable_score=100
# A disk that keeps failing interrupts the primary's writes each time that it reconnects.
reattach_interval_ms=20000
quorum_mode_interval_ms=30000

# Sets `attached_id`, `backing` and `replaced` from what the last attach has noted.
recall_disk() {
	attached_id='' backing='' replaced=''
	read -r attached_id backing 2>/dev/null <"$runtime/disk"
	[ -z "$attached_id" ] || [ "$attached_id" = "$own_id" ] || replaced=yes
}

observe() {
	recall_disk
	disk_problem=''
	[ ! -e "$runtime/disk-problem" ] || read -r disk_problem <"$runtime/disk-problem"
	read_state && note_bypass
}

# Remembers that the disk has missed writes, until it has been resynchronized. It may work again, and then looks current.
note_bypass() {
	if [ -e "$bypass_file" ]; then
		! has_caught_up || rm -f "$bypass_file"
	elif is_bypassing_disk; then
		{ echo "$attached_id" >"$bypass_file" && sync "$bypass_file" "${bypass_file%/*}"; } || log "cannot write $bypass_file"
	fi
	return 0
}

# Never leaves DRBD connected without a disk: that would make an outdated peer UpToDate.
attach() {
	read_clock
	echo "$now_ms" >"$runtime/attached-at"
	rm -f "$runtime/disk" "$runtime/disk-problem"
	if ! find_disk; then
		echo "no disk has the copy $own_id: $own_disk is missing, unreadable or erased" >"$runtime/disk-problem"
		return
	fi
	echo "$own_id $backing" >"$runtime/disk"
	configuration_for "$backing" && write_configuration || return
	remember_disk_size
	output=$(administer up 2>&1 </dev/null) && return
	log "$output"
	echo "the disk $backing cannot be used: ${output%%"$newline"*}" >"$runtime/disk-problem"
	take_down
}

# A graceful disconnect marks a secondary as outdated, so the primary does not have to suspend its writes.
take_down() {
	read_state || return
	[ -n "$is_up" ] || return 0
	has_disk || [ "$connection" = StandAlone ] || administer disconnect --force
	attempt "take $resource down" drbdsetup down "$resource"
}

step_reattach() {
	take_down || return
	read_clock
	read -r attached_at 2>/dev/null <"$runtime/attached-at" || attached_at=-$reattach_interval_ms
	if [ -n "$replaced" ] || [ $((now_ms - attached_at)) -ge $reattach_interval_ms ]; then attach; fi
}

step_claim() {
	with_record_lock claim
}

# The handler has given up, or could not be started.
step_claim_and_resume() {
	with_record_lock claim && administer resume-io
}

step_release() {
	with_record_lock release
}

step_outdate() {
	administer outdate
}

step_connect() {
	administer connect
}

# The option takes effect only if DRBD detects a split brain.
step_connect_discarding() {
	administer connect --discard-my-data
}

# The file system is resized in the background, because that can take longer than a monitor may. It never shrinks.
step_grow() {
	! read -r grown_mib 2>/dev/null <"$runtime/size" || [ "$grown_mib" -lt "$size_mib" ] || return 0
	! is_alive "$runtime/resize.pid" || return 0
	grown_mib=$(dumpe2fs -h "$device" 2>/dev/null | awk '/^Block count:/ { n = $3 } /^Block size:/ { printf "%d", n * $3 / 1048576 }')
	is_number "$grown_mib" || return
	# ext4 leaves out a last block group that is too small for its own metadata.
	if [ "$grown_mib" -ge "$size_mib" ] || { [ "$grown_mib" -gt $((size_mib - 8)) ] && [ $((grown_mib % 128)) = 0 ]; }; then
		[ "$grown_mib" -ge "$size_mib" ] || grown_mib=$size_mib
		attrd_updater -n "volume-size-$primitive" -U "$grown_mib" && echo "$grown_mib" >"$runtime/size"
	elif [ "$size_kib" -lt $((size_mib * 1024)) ]; then
		administer resize
	else
		start_background "$runtime/resize.pid" "$runtime/resize.log" resize2fs "$device" "${size_mib}M"
	fi
}

# Applies changed parameters, and repairs the file that the handlers depend on.
update_configuration() {
	{ [ -n "$backing" ] && has_disk; } || return 0
	# DRBD moves its metadata when the volume grows.
	read -r known_kib 2>/dev/null <"$runtime/device-size" || known_kib=$size_kib
	[ "$known_kib" = "$size_kib" ] || remember_disk_size
	echo "$size_kib" >"$runtime/device-size"
	configuration_for "$backing"
	! is_configuration_written || [ -e "$runtime/adjust" ] || return 0
	: >"$runtime/adjust"
	write_configuration && attempt "apply $resource_file" administer adjust && rm "$runtime/adjust" && read_state
}

# The daemon forgets a node's attributes when it restarts, and then probes. Otherwise an unchanged score is sent rarely.
publish_score() {
	score=-INFINITY
	! may_be_primary || score=$promotable_score
	read_clock
	! is_probe && read -r sent_at sent_score 2>/dev/null <"$runtime/score" && [ "$sent_score" = $score ] &&
		[ $((now_ms - sent_at)) -lt "$replication_repeat_ms" ] && return
	: >"$runtime/score"
	crm_attribute --promotion="$instance" -v $score && echo "$now_ms $score" >"$runtime/score"
}

publish() {
	publish_score || log "cannot set the promotion score"
	describe_copy
	report_replication "$state" "$lag" "$cause"
}

refresh_quorum_mode() {
	read_clock
	read -r noted_at 2>/dev/null <"$runtime/quorum-noted-at" && [ $((now_ms - noted_at)) -lt $quorum_mode_interval_ms ] && return
	note_quorum_mode
	echo "$now_ms" >"$runtime/quorum-noted-at"
}

# Takes the next step towards two current copies. A step that fails is repeated by the next monitor.
converge() {
	update_configuration
	refresh_quorum_mode
	read_record || { log "cannot read the record of the current copy" && return; }
	choose_step
	if [ -n "$step" ]; then
		"step_$step" >&2 || log "the step $step has failed, and will be repeated"
		[ "$step" = grow ] || { observe && read_record; } || return
	fi
	publish
}
