# Finds out why the unit in `unit` has failed, or who has started it.

# Writes the unit's last journal lines to standard error, from where the cluster shows them with the failure. Recovery waits for
# this, so it has a short timeout. Call it before `reason`: the last reason counts, and a journal line could look like one.
# Lines from before the time $1, by default the start of this operation, belong to an earlier attempt.
show_journal() {
	wall_ms=$(date +%s%3N)
	read_clock
	since=${1:-@$(seconds $((wall_ms - (now_ms - began_ms) - 10)))}
	# Without --reverse, some versions of journalctl return the first lines after --since.
	timeout 0.5 journalctl --quiet --no-pager --no-hostname --since="$since" --reverse --lines=10 --unit="$unit" 2>/dev/null | tac >&2
}

# systemd logs that an environment file is missing, but not which one.
explain_missing_file() {
	[ "$result" = resources ] || return 1
	for file in $(property EnvironmentFiles "$unit" | sed -n 's/ (ignore_errors=no)$//p'); do
		[ ! -e "$file" ] || continue
		reason "$unit cannot start: its EnvironmentFile $file does not exist"
		return 0
	done
	return 1
}

# explain_failed_start REASON: the reason is used unless a better one is known.
explain_failed_start() {
	ask
	show_journal
	explain_missing_file || reason "$1"
}

# Reports why a unit is no longer running. Its log is irrelevant if it was stopped or killed from outside.
explain_exit() {
	case $result:$main_status in
	success:*) reason "$unit is $active: it was stopped outside the cluster, or exited with status 0" ;;
	oom-kill:*) reason "$unit was killed by the out-of-memory killer" ;;
	signal:9) reason "$unit was killed by signal 9 (SIGKILL)" ;;
	*)
		show_journal "$started"
		case $result in
		exit-code) reason "$unit exited with status $main_status" ;;
		signal | core-dump) reason "$unit was killed by signal $main_status" ;;
		*) explain_missing_file || reason "$unit is $active${result:+ ($result)}" ;;
		esac
		;;
	esac
}

# Prints the last message of a program from the few seconds before the unit's start: logged_before SECONDS PATTERN MATCH…
logged_before() {
	range=$1 pattern=$2
	shift 2
	timeout 1 journalctl --quiet --no-pager --output=cat --since="@$((started_s - range))" --until="@$((started_s + 1))" "$@" 2>/dev/null |
		sed -n "$pattern" | tail -n 1
}

# Prints a unit that pulls this one in, and was started in the same two seconds.
started_with() {
	own_us=$(property InactiveExitTimestampMonotonic "$unit")
	for other in $(property WantedBy,RequiredBy,BoundBy,UpheldBy "$unit"); do
		other_us=$(property InactiveExitTimestampMonotonic "$other")
		apart_us=$((${other_us:-0} - own_us))
		[ "${apart_us#-}" -lt 2000000 ] || continue
		printf '%s\n' "$other"
		return
	done
}

has_started_at_boot() {
	booted_us=$(systemctl show --value --property=FinishTimestampMonotonic 2>/dev/null)
	[ "$booted_us" = 0 ] || [ "$(property InactiveExitTimestampMonotonic "$unit")" -le "${booted_us:-0}" ]
}

# Prints the package that dpkg was configuring in the minute before the unit's start.
package_being_installed() {
	tail -n 200 /var/log/dpkg.log 2>/dev/null | awk -v from="$(date -d "@$((started_s - 60))" '+%F %T')" -v to="$(date -d "@$started_s" '+%F %T')" '
		{ at = $1 " " $2 }
		at >= from && at <= to && $3 == "configure" { package = $4 }
		at < to && $3 == "status" && $4 == "installed" && $5 == package { package = "" }
		END { sub(/:.*/, "", package); print package }'
}

# Prints who started the unit. systemd does not record that, so it is inferred from what happened at the same time.
starter() {
	started_s=$(date -d "${started:-now}" +%s)
	sudoer=$(logged_before 5 "s/^ *\([^ ]*\) : .*COMMAND=.*\(systemctl\|service\) .*start.*/\1/p" SYSLOG_IDENTIFIER=sudo)
	[ -z "$sudoer" ] || { echo "by $sudoer with sudo" && return; }
	package=$(package_being_installed)
	[ -z "$package" ] || { echo "during the installation of the package $package" && return; }
	other=$(started_with)
	if has_started_at_boot; then
		printf '%s\n' "at boot${other:+, by $other}"
		return
	fi
	[ -z "$other" ] || { printf '%s\n' "by $other" && return; }
	for other in $triggers; do
		[ "$(property ActiveState "$other")" != active ] || { printf '%s\n' "probably by $other" && return; }
	done
	login=$(logged_before 600 's/^Accepted [^ ]* for \([^ ]* from [^ ]*\).*/\1/p' SYSLOG_IDENTIFIER=sshd SYSLOG_IDENTIFIER=sshd-session)
	echo "with systemctl, by a user or a deployment tool${login:+ (last SSH login: $login)}"
}

# explain_external_start UNIT
explain_external_start() (
	unit=$1
	ask
	external_start "$unit was started $(starter)"
)
