# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Mounts the volume's file system and its directories. The checks never access it, because that blocks while writes are suspended.

drbd_major=147
# Processes that keep the file system busy get this many rounds of SIGTERM, and then SIGKILL.
gentle_rounds=3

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
		;;
	esac
}

# The parent directory hides the data from users whom the original parent directories would keep out.
make_root() {
	[ -d "$root" ] || (umask 077 && mkdir -p "$root")
}

mount_directory() {
	! is_mounted "$1" || return 0
	[ -d "$root$1" ] || refuse $OCF_ERR_GENERIC "the volume $name does not contain $1" || return
	[ -d "$1" ] || (umask 022 && mkdir -p "$1")
	[ -z "$(ls -A "$1")" ] || refuse $OCF_ERR_GENERIC "$1 is not empty, and the volume $name would hide its files; move them away" || return
	attempt "mount $1" mount --bind "$root$1" "$1"
}

# SQLite commits by deleting its journal, and by default does not sync the directory. Without dirsync, a failover would undo that commit.
mount_volume() {
	read_mounts
	is_mounted / || { make_root && attempt "mount $device" mount -t ext4 -o dirsync,errors=remount-ro "$device" "$root"; } || return
	each_directory mount_directory
}

# Prints the processes that have a file, a directory or a memory mapping on the device.
list_users() {
	{
		# A dead network file system would block the search.
		timeout -s KILL 10 find -L /proc/[0-9]*/cwd /proc/[0-9]*/root /proc/[0-9]*/fd/* -maxdepth 0 -printf '%D %p\n' |
			grep "^$(((minor & 255) | drbd_major << 8 | minor >> 8 << 20)) "
		grep -l " $(printf '%02x:%02x' $drbd_major "$minor") " /proc/[0-9]*/maps
	} 2>/dev/null | cut -d / -f 3 | sort -u
}

# Prints the processes whose mount namespace still has a copy of the mount, although it is gone from ours.
list_namespace_users() {
	grep -l "^[0-9]* [0-9]* $drbd_major:$minor " /proc/[0-9]*/mountinfo 2>/dev/null | cut -d / -f 3
}

# The service has stopped by now. Anything else that uses its files, such as a shell or a backup, would get this node fenced.
evict_users() {
	signal=KILL
	[ "$1" -gt $gentle_rounds ] || signal=TERM
	for user in $(list_users); do
		[ "$user" != 1 ] || continue
		read -r program 2>/dev/null <"/proc/$user/comm" || continue
		log "sending SIG$signal to $program ($user), which is using $device"
		kill -s $signal "$user"
	done
}

# A private mount namespace keeps the device open, even if none of its processes uses the files.
unmount_in_namespaces() {
	for user in $(list_namespace_users); do
		! grep -qs "^[0-9]* [0-9]* $drbd_major:$minor " "/proc/$user/mountinfo" ||
			nsenter --target "$user" --mount umount --all-targets --recursive "$device"
	done
}

# Unmounts everything, and makes DRBD a secondary. It gives up shortly before the operation's timeout, to report why.
release_device() {
	read_clock
	deadline_ms=$((now_ms + ${OCF_RESKEY_CRM_meta_timeout:-90000} * 4 / 5)) round=0
	while :; do
		if ! read_mounts || output=$(umount --all-targets --recursive "$device" 2>&1); then
			output=$(change_state secondary 2>&1) && return
			[ $round = 0 ] || unmount_in_namespaces
		fi
		round=$((round + 1))
		read_clock
		[ "$now_ms" -lt "$deadline_ms" ] || refuse $OCF_ERR_GENERIC "$device is still in use: ${output%%"$newline"*}" || return
		evict_users $round
		sleep 0.3
	done
}
