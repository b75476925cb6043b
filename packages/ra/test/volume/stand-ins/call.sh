# shellcheck shell=sh disable=SC2034,SC2154,SC1090,SC1091 # the variables are shared, and the sourced files are a test's state
# Runs one stand-in: logs the call, and applies the test's hooks. The working directory is the root of the machine.
#
# A function named tool_NAME in this directory is the stand-in for the program NAME, with an underscore for a dot or a hyphen.
# State files contain shell assignments. A change is appended, so the last assignment wins.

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
	exit 0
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
