# Changes how systemd treats the unit in `unit` and its parts, until the next boot.

units=/run/systemd/system
# systemd applies drop-ins in the order of their names, so the second one overrides `systemctl edit`.
first=50-systole
last=zz-systole
# These raise the unit's timeouts to those of the operations.
for_start=zz-start-systole
for_stop=zz-stop-systole
# The first line of the second drop-in.
heading='# The cluster handles failures. systemd restarts the unit only after a clean or planned exit.'
pacemakers=50-pacemaker.conf
# See the meta attribute prevent-external-start, and systole-guard.service.
locks=/run/systole-guard
guard=50-systole-guard.conf

# Whether the cluster has started the unit.
is_ours() {
	[ -e "$units/$unit.d/$first.conf" ]
}

# own_restart UNIT: prints the Restart= of the unit's own files. The last query has it, unless it is outdated or overridden.
own_restart() (
	case $1:$is_stale:$drop_ins in
	*-systole.conf* | *-pacemaker.conf*) ;;
	"$unit":no:*) echo "$restart" && return ;;
	esac
	unit=$1
	written_setting Restart
)

# extend_timeouts Start|Stop UNIT…: gives these services the operation's time. Fails if all have enough; otherwise reload systemd.
extend_timeouts() {
	! is_default_timeout "$timeout_ms" || return 1
	phase=$1 is_extended=
	shift
	for one; do
		[ "${one##*.}" = service ] || continue
		(
			[ "$one" = "$unit" ] || { unit=$one && ask; }
			if [ "$phase" = Start ]; then own=$start_timeout name=$for_start; else own=$stop_timeout name=$for_stop; fi
			[ "$load" = loaded ] && needs_more_time "$own" "$timeout_ms" && mkdir -p "$units/$one.d" &&
				printf '[Service]\nTimeout%sSec=%sms\n' "$phase" "$timeout_ms" >"$units/$one.d/$name.conf"
		) && is_extended=yes
	done
	[ -n "$is_extended" ]
}

# systemd keeps the longer timeout of a stopped unit until its next reload, which does no harm.
remove_stop_timeouts() {
	for one in $unit $followers; do
		[ -e "$units/$one.d/$for_stop.conf" ] || continue
		rm -f "$units/$one.d/$for_stop.conf"
		rmdir "$units/$one.d" 2>/dev/null
	done
	return 0
}

# restart_drop_in UNIT: prints the second drop-in.
restart_drop_in() (
	own=$(own_restart "$1")
	unit=$1 statuses=
	[ "${own:-no}" = no ] || statuses=$(expiry_statuses "$own" "$(written_setting RuntimeMaxSec)" "$(written_setting Type)")
	printf '%s\n[Service]\nRestart=%s\n' "$heading" "$(restart_setting "$own")" &&
		{ [ -z "$statuses" ] || echo "RestartForceExitStatus=$statuses"; }
)

take_over() {
	for one in $owned; do
		directory=$units/$one.d
		rm -f "$directory/$pacemakers" "$directory/$first.off" "$directory/$last.off" "$directory/$for_start.off"
		mkdir -p "$directory" && cat >"$directory/$first.conf" <<END || return 1
[Unit]
Description=Cluster Controlled ${one%.*}
Before=systoled.service systole-remote.service
StartLimitIntervalSec=0
END
		[ "${one##*.}" = service ] || continue
		printf '\n[Service]\nRestart=no\n' >>"$directory/$first.conf" && restart_drop_in "$one" >"$directory/$last.conf" || return 1
	done
	order daemon-reload
}

has_all_drop_ins() {
	for one in $owned; do
		[ -e "$units/$one.d/$first.conf" ] || return 1
		[ "${one##*.}" = service ] || continue
		[ -e "$units/$one.d/$last.conf" ] && read -r line <"$units/$one.d/$last.conf" && [ "$line" = "$heading" ] || return 1
	done
}

# Whether, according to the last query, systemd has loaded the current unit files, including our drop-ins.
is_taken_over() {
	[ "$is_stale" = no ] && [ ! -e "$units/$unit.d/$pacemakers" ] && has_all_drop_ins &&
		contains "$drop_ins" "$units/$unit.d/$first.conf"
}

# A running unit may have gained a part, or have the drop-in of an earlier release. One that Pacemaker left running is
# still ordered after Pacemaker: during a shutdown, systemd would stop it itself instead of leaving that to our daemon.
complete_drop_ins() {
	if [ -e "$units/$unit.d/$pacemakers" ]; then
		case $(systemctl is-active pacemaker.service 2>/dev/null) in
		active | activating | reloading | deactivating) return 0 ;; # Pacemaker still manages it
		esac
	elif ! is_ours || has_all_drop_ins; then
		return 0
	fi
	take_over || log "cannot install the cluster's drop-in for $unit: $message"
}

# rename_drop_ins UNIT FROM TO
rename_drop_ins() {
	for name in $first $last $for_start; do
		[ ! -e "$units/$1.d/$name.$2" ] || mv "$units/$1.d/$name.$2" "$units/$1.d/$name.$3" || return 1
	done
}

restore_drop_ins() {
	[ ! -e "$units/$1.d/$last-stray.conf" ] || rm -f "$units/$1.d/$last-stray.conf"
	rename_drop_ins "$1" off conf
}

# Fails if systemd refuses the timer, as it does during a shutdown.
hand_back_later() {
	is_ours && rename_drop_ins "$unit" conf off &&
		systemd-run --quiet --collect --on-active=3 --timer-property=AccuracySec=1 \
			--property="ConditionPathExists=$units/$unit.d/$first.off" systemctl daemon-reload 2>/dev/null
}

# Removes the drop-ins before a stop. The same reload gives the units the time for it.
hand_back() {
	has_changed=
	# shellcheck disable=SC2086 # a list of units
	! extend_timeouts Stop $busy || has_changed=yes
	for one in $unit $followers; do
		directory=$units/$one.d
		[ -e "$directory/$first.conf" ] || [ -e "$directory/$first.off" ] || continue
		rm -f "$directory/$first.conf" "$directory/$first.off" "$directory/$last.conf" "$directory/$last.off" \
			"$directory/$for_start.conf" "$directory/$for_start.off"
		rmdir "$directory" 2>/dev/null
		has_changed=yes
	done
	[ -z "$has_changed" ] || order daemon-reload
}

allow_starts() {
	for one in $unit $parts $triggered; do
		[ ! -e "$locks/$one" ] || rm -f "$locks/$one"
	done
}

# refuse_starts UNIT…
refuse_starts() {
	[ -d $locks ] || return 0
	for one; do
		[ ! -e "/etc/systemd/system/$one.d/$guard" ] || true >"$locks/$one"
	done
}

# Stops the sockets, timers and paths that keep starting the unit. Fails if none is active.
suspend_triggers() {
	has_changed=
	for one in $triggers; do
		[ "$(property ActiveState "$one")" = active ] || continue
		log "stopping $one, which has started $unit again"
		mkdir -p "$units/$one.d" && true >"$units/$one.d/systole-suspended"
		order stop -- "$one" && has_changed=yes
	done
	[ -n "$has_changed" ]
}

# The service may expect its socket from systemd. A socket also fails if its service is refused too often.
resume_triggers() {
	for one in $triggers; do
		[ -e "$units/$one.d/systole-suspended" ] || [ "$(property ActiveState "$one")" = failed ] || continue
		rm -f "$units/$one.d/systole-suspended"
		order start -- "$one" || log "cannot start $one: $message"
	done
}

# Makes an inactive launcher active without running its start commands. systemd runs a stop command only for an active unit.
mark_active() {
	file=$units/$unit.d/$last-stray.conf
	mkdir -p "${file%/*}" && cat >"$file" <<END || return 1
[Unit]
ConditionPathExists=

[Service]
Type=oneshot
Restart=no
ExecCondition=
ExecStartPre=
ExecStart=
ExecStart=/bin/true
ExecStartPost=
END
	order daemon-reload && order --job-mode=ignore-dependencies start -- "$unit"
	outcome=$?
	rm -f "$file"
	order daemon-reload
	return $outcome
}
