# shellcheck shell=sh disable=SC2154 # the variables are call.sh's
# Time, processes and the system log. A process is a directory in proc/.

# Advances the machine's clock instead of waiting.
tool_sleep() {
	read -r uptime _ <proc/uptime
	fraction=00
	case $1 in *.*) fraction=${1#*.}00 ;; esac
	centiseconds=$(((${uptime%.*} + ${1%.*}) * 100 + 1${uptime#*.} + 1${fraction%"${fraction#??}"} - 200))
	printf '%d.%02d 0.00\n' $((centiseconds / 100)) $((centiseconds % 100)) >proc/uptime
}

# A process exits unless its file `ignores` lists the signal.
tool_kill() {
	[ "$#:$1" = 3:-s ] || unsupported
	[ -d "proc/$3" ] || die 1 'kill: No such process'
	grep -qsw "$2" "proc/$3/ignores" || rm -r "proc/$3"
}

# Stands for unmount-in-namespaces.pl, when the kernel has locked every mount.
tool_perl() {
	case $1 in */unmount-in-namespaces.pl) ;; *) unsupported ;; esac
}

tool_swapoff() {
	[ $# = 1 ] || unsupported
}

tool_exportfs() {
	[ "$*" = -f ] || unsupported
}

tool_rpc_nfsd() {
	echo "$1" >proc/fs/nfsd/threads
}

tool_logger() {
	for message; do :; done
	echo "$message" >>stand-ins/syslog
}

tool_setsid() {
	"$@"
}

# The lock is real. This only makes it visible to hooks.
tool_flock() {
	real-flock "$@"
}

# IPsec's policies and keys are files in stand-ins/xfrm, which contain the command that has added them.
change_xfrm() {
	mkdir -p stand-ins/xfrm
	case "$1 $2 $3" in
	'xfrm policy update') echo "$*" >"stand-ins/xfrm/policy-$5-$7-${10}-${11}-${13}" ;;
	'xfrm policy delete') rm "stand-ins/xfrm/policy-$5-$7-${10}-${11}-${13}" ;;
	'xfrm state add')
		[ ! -e "stand-ins/xfrm/key-$5-${11}" ] || die 2 'RTNETLINK answers: File exists'
		echo "$*" >"stand-ins/xfrm/key-$5-${11}" && echo "$*" >>stand-ins/added-keys
		;;
	'xfrm state delete') rm "stand-ins/xfrm/key-$5-${11}" ;;
	'xfrm state deleteall') rm -f stand-ins/xfrm/key-* ;;
	*) unsupported ;;
	esac
}

tool_ip() {
	case $* in
	'-batch -')
		# shellcheck disable=SC2086 # a line is a command
		while read -r line; do change_xfrm $line || return; done
		;;
	'-4 rule list') cat stand-ins/rule-* 2>/dev/null || : ;;
	"-4 rule add to $5 ipproto tcp $8 $9 unreachable")
		echo "32765:	from all to $5 ipproto tcp $8 $9 unreachable" >"stand-ins/rule-$8"
		;;
	"-4 rule delete to $5 ipproto tcp $8 $9 unreachable")
		[ -e "stand-ins/rule-$8" ] || die 2 'RTNETLINK answers: No such file or directory'
		rm "stand-ins/rule-$8"
		;;
	'-s xfrm state get '*) echo "	  $encryptedBytes(bytes), 0(packets)" ;;
	*) change_xfrm "$@" ;;
	esac
}
