# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Carries out the steps that decisions.sh chooses, and reports the result to the cluster.

promotable_score=100
# Which of the parameters encrypt and strict are in effect. The command that sets them waits for it.
protection_attribute=volume-protection-$primitive
# A disk that keeps failing interrupts the primary's writes each time that it reconnects.
reattach_interval_ms=20000
# DRBD tries to connect every 3 s.
unreachable_ms=15000
# Enough to reset a copy, or to outdate and withhold it, and then to connect it.
steps_per_monitor=3
# On an overloaded node, the remaining steps are left to the next monitor, so that this one does not time out.
steps_time_ms=10000

# Sets `attached_id`, `backing` and `replaced` from what the last attach has noted.
recall_disk() {
	attached_id='' backing='' replaced=''
	read -r attached_id backing 2>/dev/null <"$runtime/disk"
	[ -z "$attached_id" ] || [ "$attached_id" = "$own_id" ] || replaced=yes
}

observe() {
	recall_disk
	disk_problem='' connect_problem='' cloned=''
	[ ! -e "$runtime/disk-problem" ] || { read -r disk_problem; read -r disk_code || :; } <"$runtime/disk-problem"
	[ ! -e "$runtime/connect-problem" ] || read -r connect_problem <"$runtime/connect-problem"
	[ ! -e "$runtime/cloned" ] || cloned=yes
	connect_problem=${encryption_problem:-$connect_problem}
	read_state && note_bypass
}

# is_due NAME MILLISECONDS: succeeds at most once in this interval.
is_due() {
	read_clock
	read -r noted_at 2>/dev/null <"$runtime/$1-noted-at" && [ $((now_ms - noted_at)) -lt "$2" ] && return 1
	echo "$now_ms" >"$runtime/$1-noted-at"
}

# Remembers that the disk has missed writes, until it has been resynchronized. It may work again, and then looks current.
note_bypass() {
	if [ -e "$bypass_file" ]; then
		! has_caught_up || rm -f "$bypass_file"
	elif is_bypassing_disk; then
		{ echo "$attached_id" >"$bypass_file" && sync -d "$bypass_file" "${bypass_file%/*}"; } || log "cannot write $bypass_file"
	fi
	return 0
}

# note_disk_problem CODE TEXT
note_disk_problem() {
	printf '%s\n' "${2%%"$newline"*}" "$1" >"$runtime/disk-problem"
}

# Does not connect: the copy has to prove itself first, and must be usable even if it cannot connect.
attach() {
	read_clock
	echo "$now_ms" >"$runtime/attached-at"
	forget disk disk-problem connect-problem has-path first-size
	distrust_disk
	if ! load_module; then
		note_disk_problem cannot-attach "cannot attach the disk without the kernel module drbd: ${output%%"$newline"*}"
		return
	elif ! find_disk && ! adopt_clone; then
		problem='is missing, unreadable or erased'
		[ ! -e "$runtime/cloned" ] || problem="has the copy of $peer, and is overwritten once $peer has shown that it uses another disk"
		note_disk_problem disk-missing "no disk has the copy $own_id: $own_disk $problem"
		return
	fi
	forget cloned
	echo "$own_id $backing" >"$runtime/disk"
	# DRBD 9 would use this whole disk until it has seen the peer's, and then refuse a smaller one.
	is_drbd8 || ! has_never_replicated "$(metadata "$backing" get-gi)" || : >"$runtime/first-size"
	configuration_for "$backing"
	{ [ -e "$runtime/drbd.conf" ] && is_configuration_written; } || write_configuration || return
	remember_disk_size
	check_withheld_file || return
	output=$(bring_up 2>&1 </dev/null) && return
	log "$output"
	summarize_failure
	note_disk_problem cannot-attach "cannot attach $backing: $summary"
	take_down
}

# A graceful disconnect marks a secondary as outdated, so the primary neither suspends its writes nor calls its handler.
leave_primary() {
	[ -z "$strict" ] || [ "$peer_role" != Primary ] || { administer disconnect --force; return; }
	[ "$role $disk $peer_role" = 'Secondary UpToDate Primary' ] && peer_is_current && [ -e "$runtime/disk" ] || return 0
	administer disconnect && with_record_lock record_peer
}

take_down() {
	read_state || return
	[ -n "$is_up" ] || return 0
	leave_primary || log "cannot record that $peer has the only current copy"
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

step_suspend() {
	administer suspend-io
}

step_resume() {
	administer resume-io
}

step_release() {
	with_record_lock release
}

step_outdate() {
	administer outdate
}

step_disconnect() {
	administer disconnect --force
}

# step_connect [OPTION]
step_connect() {
	output=$(connect_peer "$@" 2>&1 </dev/null) && forget connect-problem && return
	log "$output"
	summarize_failure
	echo "$summary" >"$runtime/connect-problem"
	return 1
}

# The option takes effect only if DRBD detects a split brain.
step_connect_discarding() {
	step_connect --discard-my-data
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
	! peer_is_current || forget first-size
	configuration_for "$backing"
	is_configuration_written || { : >"$runtime/adjust" && write_configuration; } || return
	# Adjusting also connects, which is left to the steps.
	[ -e "$runtime/adjust" ] && [ "$connection" != StandAlone ] && [ -z "$exposed" ] || return 0
	attempt "apply $resource_file" administer adjust && rm "$runtime/adjust" && read_state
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

# publish_attribute NAME VALUE: sets an attribute of this node, under the same conditions as the score.
publish_attribute() {
	read_clock
	read -r sent_at sent_value 2>/dev/null <"$runtime/sent-$1" && [ "$sent_value" = "$2" ] &&
		[ $((now_ms - sent_at)) -lt "$replication_repeat_ms" ] && return
	: >"$runtime/sent-$1"
	attrd_updater -n "$1" -U "$2" >&2 && echo "$now_ms $2" >"$runtime/sent-$1"
}

withdraw_attributes() {
	for attribute in "$copy_attribute" "$verify_attribute" "$verified_attribute" "$kept_attribute" "$stall_attribute" "$key_attribute" \
		"$protection_attribute" "$acknowledgment_attribute"; do
		attrd_updater -n "$attribute" -D >&2 || log "cannot delete the node attribute $attribute"
	done
	return 0
}

# Only a failure to connect while both nodes are trying points to the network. Until then, the peer may just be restarting its volume.
describe_unreachable_peer() {
	case $connection:$peer_state:$cause in
	Connecting:primary:*'not connected'* | Connecting:proven:*'not connected'*) ;;
	*) forget connecting-since && return ;;
	esac
	codes=$codes,peer-running${encrypted:+,encrypted}
	read_clock
	read -r connecting_since 2>/dev/null <"$runtime/connecting-since" || { echo "$now_ms" >"$runtime/connecting-since" && return; }
	[ $((now_ms - connecting_since)) -lt $unreachable_ms ] || cause="$cause, although both nodes keep trying" codes=$codes,unreachable
}

publish_protection() {
	protection=${strict:+strict}
	[ -z "$encrypted" ] || ! is_connected || ! has_received_data || protection="encrypt${protection:+ $protection}"
	{ [ -z "$protection" ] && [ ! -e "$runtime/sent-$protection_attribute" ]; } || publish_attribute "$protection_attribute" "${protection:-none}"
}

publish() {
	publish_score || log "cannot set the promotion score"
	publish_verification
	publish_protection
	find_handler_problem
	describe_copy
	describe_unreachable_peer
	describe_readiness
	report_replication "$state" "$lag" "$cause${codes:+ [code=$codes]}"
}

# Takes the next steps towards two current copies. A step that fails is repeated by the next monitor.
advance() {
	read_clock
	taken=' ' step_count=0 steps_end_ms=$((now_ms + steps_time_ms))
	while :; do
		read_record || { log "cannot read the record of the current copy" && return 1; }
		assess_copy || log "cannot exchange the reports on the copies with $peer"
		choose_step
		case $taken in *" $step "*) return 0 ;; esac
		[ -n "$step" ] && [ $step_count -lt $steps_per_monitor ] || return 0
		read_clock
		[ $step_count = 0 ] || [ "$now_ms" -lt $steps_end_ms ] || return 0
		taken="$taken$step " step_count=$((step_count + 1))
		"step_$step" >&2 || log "the step $step has failed, and will be repeated"
		[ "$step" != grow ] || return 0
		observe || return
	done
}

# A health check that times out looks for this file, and then leaves its service alone.
note_awaited_peer() {
	if is_awaiting_second_copy; then true >"$runtime/awaiting-peer"; else forget awaiting-peer; fi
}

converge() {
	protect_link
	connect_problem=${encryption_problem:-$connect_problem}
	update_configuration
	note_shared_position
	follow_resync
	note_peer_state
	keep_differences || log "cannot exchange the reports on the differing blocks with $peer"
	advance || return 0
	! is_port_blocked || with_record_lock unblock_port_if_safe || log "cannot unblock port $port"
	note_awaited_peer
	schedule_comparison
	publish
}
