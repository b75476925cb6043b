# shellcheck shell=sh disable=SC2034,SC2154,SC1090,SC1091 # the variables are shared, and the sourced files are a test's state
# Runs one stand-in: logs the call, and applies the test's hooks. The working directory is the root of the machine.
#
# A function named tool_NAME in this directory is the stand-in for the program NAME, with an underscore for a dot or a hyphen.
# State files contain shell assignments. A change is appended, so the last assignment wins.

drbd_version='version: 8.4.11 (api:1/proto:86-101)'

# store FILE NAME=VALUE...
store() {
	store_file=stand-ins/$1
	shift
	for assignment; do echo "${assignment%%=*}='${assignment#*=}'"; done >>"$store_file"
	. "./$store_file"
}

# die CODE MESSAGE
die() {
	echo "$2" >&2
	exit "$1"
}

# The test fails, even if the agent ignores the error.
unsupported() {
	echo "$call" >>stand-ins/unsupported
	exit 99
}

# call PROGRAM FUNCTION ARGUMENT...
call() {
	program=$1 function=$2
	shift 2
	# The path of the configuration would only clutter the tests' patterns.
	[ "$program $1" != 'drbdadm -c' ] || { configuration=$2 && shift 2; }
	call="$program${1:+ $*}"
	printf '%s\n' "$call" >>stand-ins/calls
	. ./stand-ins/drbd
	. ./stand-ins/cluster
	. ./stand-ins/before
	"$function" "$@" || exit
	. ./stand-ins/after
	update_kernel_files
	exit 0
}

# Shows DRBD's state in /proc and /sys, after that of another device.
update_kernel_files() {
	[ -n "$up" ] && [ -e proc/drbd ] || return 0
	case $connection:$replication in
	Connecting:*) link=WFConnection ;;
	*:Off | *:Established) link=$connection ;;
	*) link=$replication ;;
	esac
	protocol=C io=r
	[ "$connection" != StandAlone ] || protocol=' '
	[ "$suspended" = no ] || io=s
	printf '%s\n' "$drbd_version" \
		' 1: cs:WFConnection ro:Secondary/Unknown ds:Outdated/DUnknown C s-----' \
		'    ns:0 nr:0 dw:8 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:1 ep:1 wo:f oos:0' \
		"$minor: cs:$link ro:$role/$peerRole ds:$disk/$peerDisk $protocol $io-----" \
		"    ns:0 nr:0 dw:$writtenKib dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:$unsyncedKib" >proc/drbd
	[ ! -d "sys/block/drbd$minor" ] || echo $((sizeKib * 2)) >"sys/block/drbd$minor/size"
}

# occurs HOOK FIRST LAST: counts a hook's matches, and tests whether this one is in the range.
occurs() {
	read -r count 2>/dev/null <"stand-ins/hook-$1" || count=0
	count=$((count + 1))
	echo $count >"stand-ins/hook-$1"
	[ $count -ge "$2" ] && [ $count -le "$3" ]
}

# load_disk DEVICE: sets `disk_file` and the disk's variables. DRBD's device stands for its backing disk.
load_disk() {
	disk_file=disks/${1##*/}
	case $1 in */drbd[0-9]*) disk_file=disks/$backing ;; esac
	[ -e "stand-ins/$disk_file" ] && . "./stand-ins/$disk_file"
}

# Whether DRBD, a mount or something else has opened the loaded disk exclusively.
is_held() {
	[ -z "$held" ] || return 0
	[ "$disk_file" != "disks/$backing" ] || [ "$disk" = Diskless ] || return 0
	grep -q " [^ ]*/${disk_file#*/} " proc/self/mountinfo
}
