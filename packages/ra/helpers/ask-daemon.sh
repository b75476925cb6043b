# The shared part of the helper scripts: sends the command line to the daemon, which implements every tool (packages/compat/src).
#
# Source it: `. "${0%/*}/ask-daemon.sh"; ask_daemon "$@"`. A call costs one shell and one connection, about 5 ms. The request is an
# HTTP POST whose body is a list of netstrings (LENGTH:BYTES,): the program's name, the calling resource, and the arguments. Commands
# that work on a file send the same body to a program that runs as the caller, without the daemon.

LC_ALL=C
export LC_ALL

# The file that receives a changed CIB.
cib_output=
# The file that the daemon has asked for.
wanted=
# Set by a program whose command must run in the caller's process.
offline=

# A shadow copy that is an XML file, as Puppet creates for pcs.
if [ -n "$CIB_shadow_dir" ] && [ -f "$CIB_shadow_dir/shadow.$CIB_shadow" ]; then
	CIB_file=$CIB_shadow_dir/shadow.$CIB_shadow CIB_shadow=
fi

# Runs the systole shell of the same installation.
run_systole() {
	systole=${0%/*}/../../../bin/systole
	[ -x "$systole" ] || systole=systole
	"$systole" "$@"
}

# save MARK FILE: writes the lines of the response that have this mark. It writes in place, because pcs keeps the file open.
save() {
	[ -z "$2" ] || printf '%s\n' "$answer" | sed -n "s/^$1 //p" >"$2" || exit 73
}

netstrings() {
	body=
	for text; do
		body=$body${#text}:$text,
	done
}

# Whether the command needs no cluster, because it has its own CIB or is about the program itself.
is_offline() {
	[ -z "$offline" ] || return 0
	case ${0##*/} in
	crm_diff | crm_error | iso8601) return 0 ;;
	crm_rule | crm_simulate | crm_verify) [ -S "$socket" ] && [ -z "$wanted" ] || return 0 ;;
	esac
	for word; do
		case ${0##*/}:$word in
		*:--cib-text | *:--cib-text=* | *:--edit-cib-text | crm_verify:-X* | crm_verify:--xml-text* | crm_rule:-X* | crm_rule:--xml-text*) return 0 ;;
		esac
	done
	[ ! -S "$socket" ] || return 1
	case ${0##*/}:$1 in
	pacemaker-*:* | *:--help | *:--help-all | *:--version | *:--list-options | *:--list-options=* | cibadmin:--empty | cibadmin:-a) return 0 ;;
	esac
	return 1
}

# Prints the response to $body after an empty header, using the built program or the sources.
run_offline() {
	daemon=${0%/*}/../../daemon
	for program in "$daemon/src/offline-command.js" "$daemon/bin/offline-command.js"; do [ ! -e "$program" ] || break; done
	for node in "$SYSTOLE_NODE" "$daemon/../../bin/node" node; do
		[ ! -x "$node" ] || break
	done
	printf '\r\n'
	printf '%s' "$body" | "$node" -- "$program"
}

# Runs the command on an export of the shell's shadow copy, and imports the configuration again if it has changed.
run_on_shadow() {
	copy=$(mktemp) || exit 73
	trap 'rm -f "$copy"' EXIT
	before=$(run_systole --cib "$shadow" cib export) || exit 105
	printf '%s\n' "$before" >"$copy"
	(CIB_file=$copy CIB_shadow= SYSTOLE_SHADOW= && ask_daemon "$@") || exit
	after=$(cat "$copy")
	[ "$after" != "$before" ] || exit 0
	if [ "${after#*</configuration>}" != "${before#*</configuration>}" ]; then
		echo "${0##*/}: only the configuration of the shadow copy $shadow can be changed, not its status" >&2
		exit 3
	fi
	run_systole --cib "$shadow" --force cib import --prune "$copy" >/dev/null || exit 78
	exit 0
}

ask_daemon() {
	# A command that is meant for a copy must never change the cluster.
	case ${CIB_file:+${0##*/}} in
	cibadmin | crm_attribute | crm_failcount | crm_master | crm_resource | crm_standby | crm_ticket | crm_rule | crm_simulate | crm_verify | crmadmin)
		cib=$(cat "$CIB_file") || exit 66
		[ "$CIB_file" = - ] || cib_output=$CIB_file
		set -- --edit-cib-text "$cib" "$@"
		;;
	attrd_updater | stonith_admin)
		echo "${0##*/}: works on the cluster, not on a file: unset CIB_file, or use cibadmin" >&2
		exit 3
		;;
	esac
	shadow=${CIB_shadow:-$SYSTOLE_SHADOW}
	[ -z "$CIB_file$offline" ] || shadow=
	case ${shadow:+${0##*/}} in
	cibadmin | crm_attribute | crm_failcount | crm_master | crm_resource | crm_standby) run_on_shadow "$@" ;;
	attrd_updater | crm_ticket | stonith_admin)
		echo "${0##*/}: works on the cluster, and the shadow copy $shadow is in use: unset CIB_shadow and SYSTOLE_SHADOW, or use systole --cib $shadow" >&2
		exit 3
		;;
	esac
	socket=${SYSTOLE_SOCKET:-/run/systole/systole.sock}
	netstrings "${0##*/}" "$OCF_RESOURCE_INSTANCE" "$@"
	if is_offline "$@"; then
		source='the program that works on files'
		{ answer=$(run_offline); } 3<&0
	else
		source="the cluster's daemon at $socket"
		# The user name for the history. The daemon accepts it only from root.
		user=${CIB_user:-$SUDO_USER}
		case $user in *[!A-Za-z0-9_.@-]*) user= ;; esac
		answer=$(printf 'POST /v1/agent-command HTTP/1.0\r\nHost: local\r\nX-Systole-User: %s\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s' "$user" ${#body} "$body" | "${0%/*}/socket-ask" "$socket" 2>/dev/null)
	fi
	# The last line has the exit status. If it is missing, the connection was lost.
	code=
	in_body= has_cib= wanted=
	while IFS= read -r line; do
		if [ -z "$in_body" ]; then
			# The header ends with a line that has only a carriage return.
			[ ${#line} != 1 ] || in_body=yes
			continue
		fi
		case $line in
		'o '*) printf '%s\n' "${line#o }" ;;
		'e '*) printf '%s\n' "${line#e }" >&2 ;;
		'r '*)
			wanted=${line#r }
			break
			;;
		'w '*)
			(: >"${line#w }") || exit 73
			exec >"${line#w }"
			;;
		'c '*) has_cib=yes ;;
		'f '*)
			(umask 077 && : >"${line#f }") || exit 73 # a CIB may contain passwords
			exec 4>"${line#f }"
			;;
		'F '*) printf '%s\n' "${line#F }" >&4 || exit 73 ;;
		'x '*) code=${line#x } ;;
		esac
	done <<-END
		$answer
	END
	# The daemon never opens the caller's files; it asks for their content.
	if [ -n "$wanted" ]; then
		# These run offline instead, because a large file could stall the daemon.
		case ${0##*/} in crm_rule | crm_simulate | crm_verify) ask_daemon "$@" ;; esac
		text=$(cat -- "$wanted") || exit 66
		ask_daemon --file-text "$wanted" "$text" "$@"
	fi
	if [ -z "$code" ]; then
		echo "${0##*/}: no answer from $source" >&2
		exit 102
	fi
	[ -z "$has_cib" ] || save c "$cib_output"
	exit "$code"
}
