# shellcheck shell=sh disable=SC2034,SC2154 # the variables are the state files' and call.sh's
# Disks and file systems. A disk is a sparse file in dev/. Its files are in a directory that a mount moves to the mount point.

# Sets `uuid` to DRBD's ID on the loaded disk, in blkid's notation.
read_uuid() {
	[ -n "$id" ] && [ -z "$enlarged" ] || return 1
	uuid=$(echo "${id#"${id%%[!0]*}"}" | tr A-F a-f)
}

tool_blkid() {
	[ "$*" = "-p --size $3 -n drbd -s UUID -o value ${10}" ] || unsupported
	load_disk "${10}" && read_uuid && echo "$uuid" || return 2
}

tool_lsblk() {
	[ "$*" = '--raw --noheadings --paths --output NAME,SIZE,PKNAME --bytes' ] || unsupported
	for device in ./dev/sd*; do
		[ ! -e "$device" ] || echo "$device $(wc -c <"$device") "
	done
}

# There are no loop devices.
tool_losetup() {
	[ "$1" = --list ] || unsupported
}

# One file has every block.
look_up_files() {
	while read -r request numbers; do
		for number in $numbers; do
			if [ "$request" = icheck ]; then printf '%s\t12\n' "$number"; else printf '12\t//srv/wiki/wiki.db\n'; fi
		done
	done
}

tool_debugfs() {
	[ "$1 $2 $3" != '-c -f -' ] || { look_up_files; return; }
	[ "$1 $2 $3" = '-c -R logdump' ] || unsupported
	load_disk "$4" && [ -n "$position" ] || die 0 'logdump: Filesystem not open'
	echo "Journal starts at block 1, transaction $((position / 2))"
	echo "Found expected sequence $((position / 2)), type 1 (descriptor block) at block 1"
	[ $((position % 2)) = 0 ] || echo "Found expected sequence $((position / 2)), type 2 (commit block) at block 5"
	echo 'No magic number at block 6: end of journal.'
}

tool_blockdev() {
	[ "$1" != --flushbufs ] || return 0
	[ "$1" = --getsize64 ] || unsupported
	wc -c <"$2"
}

tool_wipefs() {
	for device; do :; done
	load_disk "$device" || die 1 "wipefs: error: $device: probing initialization failed: No such file or directory"
	[ "$1" != --all ] || ! is_held || die 1 "wipefs: error: $device: probing initialization failed: Device or resource busy"
	case $* in
	"--noheadings --output TYPE $device")
		! read_uuid || echo drbd
		[ -z "$fileSystem" ] || echo "$fileSystem"
		;;
	"--all --no-act $device") ;;
	"--all --types ext4 $device") [ "$fileSystem" != ext4 ] || store "$disk_file" fileSystem= ;;
	"--all $device") store "$disk_file" fileSystem= id= ;;
	*) unsupported ;;
	esac
}

# The last two arguments are the device and the size.
tool_mkfs_ext4() {
	shift $(($# - 2))
	{ load_disk "$1" && ! is_held; } || die 1 "$1 is apparently in use by the system; will not make a filesystem here!"
	rm -rf "stand-ins/$disk_file.files" && mkdir "stand-ins/$disk_file.files"
	store "$disk_file" fileSystem=ext4 fileSystemMib="${2%M}" position=3
}

tool_dumpe2fs() {
	[ "$1" = -h ] || unsupported
	{ load_disk "$2" && [ "$fileSystem" = ext4 ]; } || die 1 "dumpe2fs: Bad magic number in super-block while trying to open $2"
	printf 'Block count:              %s\nBlock size:               4096\n' $((fileSystemMib * 256))
	case $errors in
	superblock) echo 'Filesystem state:         clean with errors' ;;
	journal) echo 'Journal errno:            -5' ;;
	esac
}

tool_e2fsck() {
	[ "$#:$1" = 2:-p ] || unsupported
	[ ! -s proc/self/mountinfo ] || die 8 "$2 is mounted."
	load_disk "$2" || die 8 "e2fsck: No such file or directory while trying to open $2"
	[ -n "$errors" ] || return 0
	store "$disk_file" errors=
	return 1
}

# The usage of the mounted volume, or the free blocks of the node's own disk. Other questions go to the real program.
tool_stat() {
	[ "$1" = -f ] || { command -p stat "$@"; return; }
	[ "$2 $3" != '-c %a %S' ] || { echo "$freeRootBlocks 4096" && return; }
	[ "$2 $3" = '-c %b %a %c %d' ] || unsupported
	load_disk "$backing" && echo "100 $((100 - usedSpacePercent)) 100 $((100 - usedInodesPercent))"
}

tool_resize2fs() {
	load_disk "$1" && [ $((${2%M} * 1024)) -le "$sizeKib" ] || die 1 'The containing partition (or device) is too small.'
	store "$disk_file" fileSystemMib="${2%M}"
}

# Writes a path as the mount table does.
escape() {
	case $1 in *' '*) printf '%s\n' "$1" | sed 's/ /\\040/g' ;; *) echo "$1" ;; esac
}

# mount_device OPTIONS DEVICE DIRECTORY
mount_device() {
	[ -d "$3" ] || die 32 "mount: $3: mount point does not exist."
	load_disk "$2" || die 32 "mount: $3: special device $2 does not exist."
	case $2 in
	*/drbd*) number=147:$minor && [ "$role" = Primary ] || die 32 "mount: $3: mount(2) system call failed: Wrong medium type." ;;
	*) number=8:16 && ! is_held || die 32 "mount: $3: $2 already mounted or mount point busy." ;;
	esac
	[ "$fileSystem" = ext4 ] || die 32 "mount: $3: wrong fs type, bad option, bad superblock on $2."
	mv -T "stand-ins/$disk_file.files" "$3"
	echo "30 1 $number / $3 rw,relatime - ext4 $2 rw${1:+,$1}" >>proc/self/mountinfo
}

# bind SOURCE DIRECTORY: only adds the entry to the mount table.
bind() {
	{ [ -d "$1" ] && [ -d "$2" ]; } || die 32 "mount: $2: mount point does not exist."
	read -r _ _ number _ root rest <proc/self/mountinfo || unsupported
	printf '%s\n' "31 1 $number $(escape "${1#"$root"}") $(escape "$2") $rest" >>proc/self/mountinfo
}

tool_mount() {
	case $#:$* in
	'3:--bind '*) bind "$2" "$3" ;;
	'4:-t ext4 '*) mount_device '' "$3" "$4" ;;
	'6:-t ext4 -o '*) mount_device "$4" "$5" "$6" ;;
	*) unsupported ;;
	esac
}

tool_mountpoint() {
	[ "$1" = -q ] || unsupported
	grep -qF " $2 rw," proc/self/mountinfo || return 32
}

# A machine has at most one mounted file system, whose own entry is the first in the table.
tool_umount() {
	case $#:$* in 1:* | '3:--all-targets --recursive '*) ;; *) unsupported ;; esac
	read -r _ _ number _ root _ _ _ device _ <proc/self/mountinfo || die 32 "umount: ${3:-$1}: not mounted."
	[ "${3:-$1}" = "$root" ] || [ "${3:-$1}" = "$device" ] || die 32 "umount: ${3:-$1}: not mounted."
	! grep -qs . proc/[0-9]*/maps || die 32 "umount: $root: target is busy."
	load_disk "$device"
	mv -T "$root" "stand-ins/$disk_file.files" && mkdir "$root"
	: >proc/self/mountinfo
}

# Without an option, the sync of uutils ignores its operands, and waits for every file system.
tool_sync() {
	case $1 in -d | -f) shift ;; *) unsupported ;; esac
	for file; do [ -e "$file" ] || die 1 "sync: error opening '$file': No such file or directory"; done
}
