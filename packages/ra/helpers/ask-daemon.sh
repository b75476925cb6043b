# What the helper programs share: they ask the daemon, which answers for all of them (packages/compat/src).
#
# Sourced, not run: `. "${0%/*}/ask-daemon.sh"; ask_daemon "$@"`. Nothing is decided here, so that a helper costs a
# shell and one connection, about 5 ms. The question is an HTTP request whose body is a row of netstrings (LENGTH:BYTES,):
# the program's name, the resource on whose behalf it was called, its arguments. Work on a file is done without the daemon, by
# a program of the caller's own that takes the same body and gives the same answer.

LC_ALL=C
export LC_ALL

# The file that receives a changed CIB.
cib_output=
# The file that the daemon has asked for.
wanted=
# Set by a program whose command must run in the caller's process.
offline=

# A shadow copy that its user keeps as a file, as Puppet does for pcs.
if [ -n "$CIB_shadow_dir" ] && [ -f "$CIB_shadow_dir/shadow.$CIB_shadow" ]; then
	CIB_file=$CIB_shadow_dir/shadow.$CIB_shadow CIB_shadow=
fi

# The shell of the same installation.
run_systole() {
	systole=${0%/*}/../../../bin/systole
	[ -x "$systole" ] || systole=systole
	"$systole" "$@"
}

# save MARK FILE: the lines of the answer with that mark. In place, since pcs has the file open meanwhile.
save() {
	[ -z "$2" ] || printf '%s\n' "$answer" | sed -n "s/^$1 //p" >"$2" || exit 73
}

netstrings() {
	body=
	for text; do
		body=$body${#text}:$text,
	done
}

# Whether these arguments need no cluster: they bring their own CIB, or ask about the program itself.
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
	pacemaker-*:* | *:--help | *:--help-all | *:--version | cibadmin:--empty | cibadmin:-a) return 0 ;;
	esac
	return 1
}

# Prints the answer to $body after an empty header. As built, or from the sources.
run_offline() {
	daemon=${0%/*}/../../daemon
	for program in "$daemon/src/offline-command.js" "$daemon/bin/offline-command.js"; do [ ! -e "$program" ] || break; done
	for node in "$SYSTOLE_NODE" "$daemon/../../bin/node" "$daemon/../../node_modules/node/bin/node" node; do
		[ ! -x "$node" ] || break
	done
	printf '\r\n'
	printf '%s' "$body" | "$node" "$program"
}

ask_daemon() {
	# Who means a copy must not change the cluster.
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
	case ${shadow:+${0##*/}} in
	attrd_updater | cibadmin | crm_attribute | crm_failcount | crm_master | crm_resource | crm_standby | crm_ticket | stonith_admin)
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
		# For the history. The daemon believes this name only from root.
		user=${CIB_user:-$SUDO_USER}
		case $user in *[!A-Za-z0-9_.@-]*) user= ;; esac
		answer=$(printf 'POST /v1/agent-command HTTP/1.0\r\nHost: local\r\nX-Systole-User: %s\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s' "$user" ${#body} "$body" | "${0%/*}/socket-ask" "$socket" 2>/dev/null)
	fi
	cr=$(printf '\r')
	# The last line says how it went; without it the daemon was lost on the way.
	code=
	in_body= has_cib= wanted=
	while IFS= read -r line; do
		if [ -z "$in_body" ]; then
			[ "$line" != "$cr" ] || in_body=yes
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
