# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Mounts the volume's file system and its directories. The checks never access it, because that blocks while writes are suspended.

drbd_major=147

# Sets `mounts` to the device's lines of the mount table.
read_mounts() {
	mounts=$(grep "^[0-9]* [0-9]* $drbd_major:$minor " /proc/self/mountinfo)
}

# is_mounted SUBDIRECTORY: whether that part of the file system is mounted somewhere. The table writes a space as \040.
is_mounted() {
	escaped='' unescaped=$1
	while [ "${unescaped#* }" != "$unescaped" ]; do escaped="$escaped${unescaped%% *}\\040" unescaped=${unescaped#* }; done
	case $mounts in *":$minor $escaped$unescaped "*) return 0 ;; *) return 1 ;; esac
}

check_mounted() {
	is_mounted "$1" || refuse $OCF_FAILED_PROMOTED "$1 is not mounted from $device"
}

check_mounts() {
	read_mounts
	each_directory check_mounted || return
	case $mounts in
	*" - ext4 $device ro"* | *,emergency_ro* | *,shutdown*)
		refuse $OCF_FAILED_PROMOTED "the file system on $device has become read-only; see: journalctl -k"
		return
		;;
	esac
	! has_new_errors || refuse $OCF_FAILED_PROMOTED "the file system on $device has failed with an error; see: journalctl -k"
}

# The parent directory hides the data from users whom the original parent directories would keep out.
make_root() {
	[ -d "$root" ] || (umask 077 && mkdir -p "$root")
}

mount_directory() {
	! is_mounted "$1" || return 0
	[ -d "$root$1" ] || refuse $OCF_ERR_GENERIC "the volume $name does not contain $1" || return
	check_mount_point "$1" || refuse $OCF_ERR_GENERIC "$obstacle" || return
	[ -d "$1" ] || (umask 022 && mkdir -p "$1")
	attempt "mount $1" mount --bind "$root$1" "$1"
}

# SQLite commits by deleting its journal, and by default does not sync the directory. Without dirsync, a failover would undo that commit.
mount_root() {
	repair_file_system
	make_root && attempt "mount $device" mount -t ext4 -o dirsync,errors=remount-ro "$device" "$root" || return
	note_error_count || log "cannot note the error count of $device"
}

mount_volume() {
	read_mounts
	is_mounted / || mount_root || return
	each_directory mount_directory
}
