# shellcheck disable=SC2034 # the variables are shared with systemd-unit, which sources this file
# Queries systemd about the unit in `unit` and sends it commands, within the operation's timeout.

timeout_ms=${SYSTOLE_TIMEOUT_MS:-20000}
read_clock
began_ms=$now_ms
# Reserve time to report the reason before the executor kills the operation.
reserve_ms=$((timeout_ms / 10))
[ $reserve_ms -le 2000 ] || reserve_ms=2000
deadline_ms=$((now_ms + timeout_ms - reserve_ms))

# Sleeps with an increasing delay. Fails once the operation has nearly timed out.
pause_ms=5
wait_a_little() {
	pause_ms=$((pause_ms * 2))
	[ $pause_ms -le 500 ] || pause_ms=500
	read_clock
	[ $((now_ms + pause_ms)) -lt $deadline_ms ] && sleep "$(seconds $pause_ms)"
}

# contains LIST WORD
contains() {
	case " $1 " in
	*" $2 "*) return 0 ;;
	*) return 1 ;;
	esac
}

# Prints properties of a unit without their names: property NAMES UNIT
property() {
	systemctl show --value --property="$1" -- "$2" 2>/dev/null
}

# written_setting PATTERN: prints the value that the unit's files give a setting, without the cluster's drop-ins and systemd's defaults.
written_setting() {
	systemctl cat -- "$unit" 2>/dev/null | awk -F '[ \t]*=[ \t]*' -v name="^[ \t]*$1\$" '
		/^# \// { is_ours = /-(systole|pacemaker)\.conf$/ }
		!is_ours && $1 ~ name { value = $2 }
		END { sub(/[ \t\r]+$/, "", value); print value }'
}

properties=ActiveState,SubState,LoadState,Description,DropInPaths,NeedDaemonReload,Result,ExecMainStatus,InactiveExitTimestamp
properties=$properties,Job,Type,RemainAfterExit,MainPID,Restart,KillMode,ControlGroup,ConditionResult,ConditionTimestampMonotonic
properties=$properties,ConsistsOf,BoundBy,Wants,Requires,BindsTo,TriggeredBy
properties=$properties,ExecMainCode,ExecMainExitTimestampMonotonic,ActiveExitTimestampMonotonic
properties=$properties,OnSuccess,OnSuccessOf,WantedBy,RequiredBy,UpheldBy
properties=$properties,Triggers,NRestarts,RestartUSec,TimeoutStartUSec,TimeoutStopUSec

# Sets a variable for each of the properties. `active` is empty if systemd did not respond in time.
ask() {
	while :; do
		active='' sub_state='' load='' description='' drop_ins='' is_stale='' result='' main_status='' started=''
		job='' type='' remains='' main_pid='' restart='' kill_mode='' cgroup='' condition='' condition_checked=''
		consists_of='' bound_by='' pulls_in='' triggers='' main_code='' main_exit_us=0 active_exit_us=0
		targets='' restarts=0 restart_delay='' start_timeout='' stop_timeout='' successors='' wanted_by=''
		answer=$(TZ=UTC systemctl show --property=$properties -- "$unit" 2>&1)
		# In a list, a name that contains an escape sequence is quoted.
		case $answer in *\\\\x*) answer=$(printf '%s\n' "$answer" | sed '/^Description=/!{s/"//g; s/\\\\/\\/g;}') ;; esac
		while IFS='=' read -r name value; do
			case $name in
			ActiveState) active=$value ;;
			SubState) sub_state=$value ;;
			LoadState) load=$value ;;
			Description) description=$value ;;
			DropInPaths) drop_ins=$value ;;
			NeedDaemonReload) is_stale=$value ;;
			Result) result=$value ;;
			ExecMainStatus) main_status=$value ;;
			InactiveExitTimestamp) started=$value ;;
			ExecMainCode) main_code=$value ;;
			ExecMainExitTimestampMonotonic) main_exit_us=$value ;;
			ActiveExitTimestampMonotonic) active_exit_us=$value ;;
			Job) job=$value ;;
			Type) type=$value ;;
			RemainAfterExit) remains=$value ;;
			MainPID) main_pid=$value ;;
			Restart) restart=$value ;;
			KillMode) kill_mode=$value ;;
			ControlGroup) cgroup=$value ;;
			ConditionResult) condition=$value ;;
			ConditionTimestampMonotonic) condition_checked=$value ;;
			ConsistsOf) consists_of=$value ;;
			BoundBy) bound_by=$value ;;
			Wants | Requires | BindsTo) pulls_in="$pulls_in $value" ;;
			WantedBy | RequiredBy | UpheldBy | OnSuccessOf) wanted_by="$wanted_by $value" ;;
			OnSuccess) successors=$value ;;
			TriggeredBy) triggers=$value ;;
			Triggers) targets=$value ;;
			NRestarts) restarts=$value ;;
			RestartUSec) restart_delay=$value ;;
			TimeoutStartUSec) start_timeout=$value ;;
			TimeoutStopUSec) stop_timeout=$value ;;
			esac
		done <<END
$answer
END
		[ -z "$active" ] && wait_a_little || return 0
	done
}

no_answer() {
	reason "systemd is not responding: $answer"
	return "$OCF_ERR_GENERIC"
}

# The following predicates use the last query.

is_up() {
	[ "$active" = active ] || [ "$active" = reloading ] || [ "$active" = refreshing ]
}

is_down() {
	[ "$active" = inactive ] || [ "$active" = failed ] || [ "$active" = maintenance ]
}

# Whether the service has exited cleanly or as planned, and waits for its restart. Our drop-in allows no other restarts.
is_between_runs() {
	[ "${sub_state%-queued}" = auto-restart ] && { [ "$result" = success ] || contains "$drop_ins" "$units/$unit.d/$last.conf"; }
}

# Whether systemd is about to restart the service after a crash. Waiting for that would hide a crash loop.
has_crashed() {
	[ "${sub_state%-queued}" = auto-restart ] && is_recurring
}

is_service() {
	[ "${unit##*.}" = service ]
}

# Units that systemd generates for init scripts also remain after exit, but their daemon runs in them.
is_launcher() {
	[ "${unit##*.}" = target ] || { [ "$remains:$main_pid" = yes:0 ] && [ "$type" != forking ]; }
}

# Whether the unit does no work of its own.
only_launches() {
	! is_service || property ExecStart "$unit" | grep -q 'path=[^ ]*\<true '
}

runs_container() {
	property ExecStart "$unit" | grep -Eq '[/ =](docker|docker-compose|podman|podman-compose|nerdctl|ctr|lxc|incus|virsh) '
}

# Whether an inactive unit is not meant to run: it is masked, skipped by a condition, has done its job, or runs on demand.
is_idle_by_design() {
	[ "$load" != loaded ] || [ -n "$triggers" ] && return 0
	[ "$condition_checked" != 0 ] && { [ "$condition" = no ] || [ "$type:$remains" = oneshot:no ]; }
}

list_processes() {
	[ -z "$cgroup" ] || find "/sys/fs/cgroup$cgroup" "/sys/fs/cgroup/systemd$cgroup" -name cgroup.procs -exec cat {} + 2>/dev/null
}

has_processes() {
	list_processes | grep -q .
}

# Polls until the unit has reached a stable state. During `systemctl restart`, a unit is briefly inactive with a queued job.
settle() {
	ask
	# A second copy should be stopped before it is ready. In a crash loop, it never would be.
	[ -z "$SYSTOLE_STRAY" ] || [ "$active" != activating ] || active=active
	while [ -n "$active" ] && ! is_up; do
		if is_between_runs; then
			active=active
			return 0
		fi
		! has_crashed || return 0
		! is_down || { [ "${job:-0}" != 0 ] && is_ours; } || return 0
		wait_a_little || return 0
		ask
	done
}

# list_parts ANCESTORS [all]: prints the parts of the unit, and theirs. With `all`, includes the followers.
list_parts() {
	for part in $consists_of $bound_by; do
		! contains "$1" "$part" || continue
		contains "$pulls_in" "$part" || { [ "$2" = all ] && contains "$consists_of" "$part"; } || continue
		printf '%s ' "$part"
		(unit=$part && ask && list_parts "$1 $part" "$2")
	done
}

# Sets `parts`, and `owned` to the units that make up the service.
find_parts() {
	parts='' owned=$unit
	[ -n "$consists_of$bound_by" ] || return 0
	parts=$(list_parts "$unit")
	! is_launcher || owned="$unit $parts"
}

# Prints what the unit pulls in or starts after its success, if it may be a step of a job.
list_next() {
	for next in $pulls_in $successors; do
		case $next in *.service | *.target) printf '%s ' "$next" ;; esac
	done
}

# add_steps UNIT…: adds the steps of these triggered units to `triggered`. Only units that nothing else uses are inspected further.
add_steps() {
	inside="$unit $triggered" direct='' queue=''
	for one; do
		listed=$(unit=$one && ask && list_next)
		queue="$queue $listed"
		[ "${one##*.}" != target ] || direct="$direct $listed"
	done
	# shellcheck disable=SC2086 # a list of units
	set -- $queue
	while [ $# -gt 0 ]; do
		one=$1
		shift
		if contains "$inside" "$one" || [ -e "$units/$one.d/$first.conf" ]; then continue; fi
		# A step that several others use is queued by each, and accepted after the last.
		listed=$(
			unit=$one && ask
			for user in $wanted_by $bound_by $triggers; do contains "$inside" "$user" || exit; done
			[ "${one##*.}" = target ] || is_job_step "$type" "$remains" "$restart" "$(contains "$direct" "$one" && echo yes)" || exit
			list_next
		) || continue
		inside="$inside $one"
		[ "${one##*.}" = target ] || triggered="$triggered $one" steps="$steps $one"
		# shellcheck disable=SC2086 # a list of units
		set -- "$@" $listed
	done
}

# find_triggered UNIT…: sets `triggered` to what the unit and these others start as timers, sockets or paths, including its `steps`.
# A unit that the cluster has started is a resource of its own.
find_triggered() {
	triggered='' steps='' candidates=$targets
	for one; do
		case $one in *.timer | *.socket | *.path) candidates="$candidates $(unit=$one && ask && printf '%s' "$targets")" ;; esac
	done
	for one in $candidates; do
		contains "$unit $* $triggered" "$one" || [ -e "$units/$one.d/$first.conf" ] || triggered="$triggered $one"
	done
	# shellcheck disable=SC2086 # a list of units
	add_steps $triggered
}

# Sets `followers` to the units that must stop with this one: the triggered ones, and those that systemd stops with either.
find_followers() {
	followers=
	[ -z "$consists_of$bound_by" ] || followers=$(list_parts "$unit" all)
	# shellcheck disable=SC2086 # a list of units
	find_triggered $followers
	for one in $triggered; do
		followers="$followers $one $(ancestors="$unit $followers $one" unit=$one && ask && list_parts "$ancestors" all)"
	done
}

# Runs a command, and retries if its connection to systemd was lost. Sets `message`.
retry() {
	until message=$("$@" 2>&1); do
		case $message in
		*'onnection re'* | *'onnection t'* | *'Failed to connect'* | *'not connected'* | *disconnected* | *'Broken pipe'* | *'without replying'*)
			wait_a_little || return 1
			;;
		*) return 1 ;;
		esac
	done
}

order() {
	retry systemctl "$@"
}

# Like `order`, but stops waiting at the deadline. The job continues.
order_until_deadline() {
	read_clock
	left_ms=$((deadline_ms - now_ms))
	[ $left_ms -ge 100 ] || left_ms=100
	retry timeout "$(seconds $left_ms)" systemctl "$@"
}
