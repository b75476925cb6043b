# shellcheck shell=sh disable=SC2034 # the agent uses the variables
# Reads the ruleset of ocf:systole:ipvs. It removes byte order marks, carriage returns and comments, so the checker gets
# plain statements, one per line.

newline='
'
blanks=' 	'

print_configured() {
	if [ -n "$OCF_RESKEY_file" ]; then
		cat "$OCF_RESKEY_file"
	else
		printf '%s\n' "$OCF_RESKEY_rules"
	fi | tr '\r' ' '
	read_drain
	[ -z "$drain" ] || printf '\ndrain%s\n' "$drain"
}

# Sets `drain` to the addresses in the parameter, and `not_address` to a word that is not one. Users who may only operate
# the cluster can set this parameter, so only addresses may reach the ruleset, whose other lines can run programs.
read_drain() {
	drain='' not_address=''
	set -f
	IFS=",$blanks$newline"
	for word in $OCF_RESKEY_drain; do
		case $word in
		*[!]0-9a-fA-F.:[]*) not_address=$word ;;
		*) drain="$drain $word" ;;
		esac
	done
	set +f
	IFS=$blanks$newline
}

# read_rules [inline]: parses standard input, and sets:
#   text     all statements. Comments become empty lines, which keeps the line numbers of a file
#   lines    the statements for ipvsadm
#   names    the services, such as "-t 10.0.0.100:80", one per line
#   invalid  the first error
# A comment lasts to the end of the line. With `inline`, for a ruleset on one line, a semicolon also ends it.
read_rules() {
	text='' lines='' names='' invalid='' number=0 has_service=''
	new_text='' new_lines='' new_names='' pending=0
	set -f
	while IFS= read -r whole || [ -n "$whole" ]; do
		number=$((number + 1))
		# The first line may begin with a UTF-8 byte order mark.
		[ $number != 1 ] || case $whole in [!\ -~]*) whole=${whole#"$(printf '\357\273\277')"} ;; esac
		[ -n "$whole" ] || new_text=$new_text$newline
		unclosed=''
		IFS=';'
		for piece in $whole; do
			IFS=$blanks
			scan_statement "$unclosed$piece"
			[ -n "$unclosed" ] || add_statement "$statement"
			[ -z "$has_comment" ] || [ -n "$1" ] || break
		done
		[ -z "$unclosed" ] || invalid=${invalid:-"line $number: a double quote is not closed: ${unclosed%;}"}
	done
	flush_statements
	set +f
	IFS=$blanks$newline
}

# Appending to a variable copies it, so a large ruleset is collected in portions.
flush_statements() {
	text=$text$new_text lines=$lines$new_lines names=$names$new_names
	new_text='' new_lines='' new_names='' pending=0
}

# Sets `statement` to the text before any comment, and `has_comment`. Sets `unclosed` if the text ends inside double quotes.
scan_statement() {
	statement='' has_comment='' unclosed='' remainder=$1
	while :; do
		case $remainder in *[\"#]*) ;; *) break ;; esac
		plain=${remainder%%[\"#]*}
		statement=$statement$plain remainder=${remainder#"$plain"}
		case $remainder in
		\"*\"*)
			remainder=${remainder#\"}
			statement=$statement\"${remainder%%\"*}\" remainder=${remainder#*\"}
			;;
		\"*) unclosed="$1;" && return ;;
		*)
			case " $statement" in *[$blanks]) has_comment=yes && return ;; esac
			statement="$statement#" remainder=${remainder#?}
			;;
		esac
	done
	statement=$statement$remainder
}

add_statement() {
	line=$1
	# shellcheck disable=SC2086 # splits the statement into words
	set -- $line
	# Older versions of `ipvsadm -S` begin each line with the program's name.
	case $1 in ipvsadm | */ipvsadm) shift && line=$* ;; esac
	[ $((pending += 1)) -lt 100 ] || flush_statements
	new_text=$new_text$line$newline
	case $1 in
	'') return ;;
	-A | --add-service)
		new_lines=$new_lines$*$newline
		service_name "$@" || invalid=${invalid:-"line $number: no service is named: $line"}
		new_names=$new_names$name$newline has_service=yes
		;;
	-a | --add-server) new_lines=$new_lines$*$newline ;;
	check | drain | maintenance | sorry | quorum | on-down | slow-start | down-at-first | notify | notify-up | notify-down) ;;
	*) invalid=${invalid:-"line $number: unknown statement: $line"} ;;
	esac
	[ -n "$has_service" ] || invalid=${invalid:-"line $number: a service (-A …) must come first: $line"}
}

# Sets `name` to the service in a list of ipvsadm arguments, as the kernel lists it.
service_name() {
	name='' version=''
	while [ $# -gt 0 ]; do
		case $1 in
		-t | --tcp-service) name="-t $2" ;;
		-u | --udp-service) name="-u $2" ;;
		--sctp-service) name="--sctp-service $2" ;;
		-f | --fwmark-service) name="-f $2" ;;
		-6) version=' -6' ;;
		esac
		shift
	done
	case $name in
	'' | -?' ' | '--sctp-service ') return 1 ;;
	'-f '*) name=$name$version ;;
	esac
}

read_configured() {
	if [ -z "$OCF_RESKEY_rules$OCF_RESKEY_file" ]; then
		reason "one of the parameters rules and file is required"
		return $OCF_ERR_CONFIGURED
	fi
	if [ -n "$OCF_RESKEY_file" ] && [ ! -r "$OCF_RESKEY_file" ]; then
		reason "the ruleset $OCF_RESKEY_file cannot be read on this node"
		return $OCF_ERR_INSTALLED
	fi
	case $OCF_RESKEY_file:$OCF_RESKEY_rules in :*"$newline"*) form='' ;; :*) form=inline ;; *) form='' ;; esac
	read_rules "$form" <<-END
		$(print_configured)
	END
	[ -n "$invalid$names" ] || invalid='it has no service (a line that begins with -A)'
	[ -n "$invalid" ] || return $OCF_SUCCESS
	reason "invalid ruleset: $invalid"
	return $OCF_ERR_CONFIGURED
}
