# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Releases the device for a demotion. The service has stopped by now, and anything else that uses the device would get this node fenced.

# Processes that keep the device busy get this many rounds of SIGTERM, and then SIGKILL.
gentle_rounds=3
# A dead network file system would block a search through other processes' files.
search_timeout_s=10

# encode_device MAJOR:MINOR: sets `device_number` to the number that stat(2) reports.
encode_device() {
	device_number=$(((${1#*:} & 255) | ${1%:*} << 8 | ${1#*:} >> 8 << 20))
}

# list_file_users MAJOR:MINOR: prints the processes that have a file, a directory or a memory mapping there, or the volume's device open.
list_file_users() {
	encode_device "$1"
	{
		timeout -s KILL $search_timeout_s find -L /proc/[0-9]*/cwd /proc/[0-9]*/root /proc/[0-9]*/fd/* -maxdepth 0 -printf '%D %y %p\n' |
			grep -E "^$device_number | b " | while read -r number _ path; do
				if [ "$number" = "$device_number" ] || is_own_device "$path"; then echo "$path"; fi
			done
		grep -l " $(printf '%02x:%02x' "${1%:*}" "${1#*:}") " /proc/[0-9]*/maps
	} 2>/dev/null | cut -d / -f 3
}

# A container has its own device nodes, so only the number identifies the device.
is_own_device() {
	[ "$(stat -L -c %t:%T "$1")" = "$(printf %x:%x $drbd_major "$minor")" ]
}

# list_namespaces TYPE: prints one file for each namespace of that type that has a process.
list_namespaces() {
	find /proc/[0-9]*/ns/"$1" -maxdepth 0 -printf '%l %p\n' 2>/dev/null | awk 'NF == 2 && !seen[$1]++ { print $2 }'
}

# Prints the processes that have a Unix socket on the device. Each network namespace lists only its own sockets. Entering one does not
# change the file system, so this runs the host's ss. It decodes the kernel's device number as if it came from stat(2).
list_socket_users() {
	misread=$((minor >> 8 & 4095))/$((drbd_major << 8 | minor & 255))
	for namespace in $(list_namespaces net); do
		nsenter --net="$namespace" ss --unix --all --extended --processes --no-header
	done 2>/dev/null | grep -E " dev:($drbd_major/$minor|$misread)( |\$)" | grep -o ',pid=[0-9]*,fd=' | tr -dc '0-9\n'
}

# signal_users SIGNAL PID...
signal_users() {
	signal=$1
	shift
	for user in $(printf '%s\n' "$@" | sort -u); do
		[ "$user" != 1 ] || continue
		read -r program 2>/dev/null <"/proc/$user/comm" || continue
		log "sending SIG$signal to $program ($user), which is using $device"
		kill -s "$signal" "$user"
	done
}

stop_socket_units_in() {
	for unit in $(systemctl list-sockets --full --no-legend | awk -v prefix="$1/" '
		index($0, prefix) == 1 { for (i = 2; i <= NF; i++) if ($i ~ /\.socket$/) print $i }'); do
		log "stopping $unit, which is using $device"
		timeout $search_timeout_s systemctl stop -- "$unit"
	done
}

# evict_users SIGNAL
evict_users() {
	socket_users=$(list_socket_users)
	case $newline$socket_users$newline in *"${newline}1$newline"*) each_directory stop_socket_units_in ;; esac
	# shellcheck disable=SC2046 # one argument for each process
	signal_users "$1" $(list_file_users "$drbd_major:$minor") $socket_users
	release_kernel_users "$1"
}

# list_namespace_users MAJOR:MINOR: prints the processes whose mount namespace still has the file system, although it is gone from ours.
list_namespace_users() {
	grep -l "^[0-9]* [0-9]* $1 " /proc/[0-9]*/mountinfo 2>/dev/null | cut -d / -f 3 | while read -r user; do
		# shellcheck disable=SC3013 # dash, bash and BusyBox have -ef
		[ "/proc/$user/ns/mnt" -ef /proc/self/ns/mnt ] || echo "$user"
	done
}

# unmount_in_namespaces MAJOR:MINOR: a private mount namespace keeps the device open, even if it is idle, or only a bind mount keeps it alive.
unmount_in_namespaces() {
	encode_device "$1"
	# shellcheck disable=SC2046 # one argument for each namespace
	LC_ALL=C timeout -s KILL $search_timeout_s perl "$agent_directory/unmount-in-namespaces.pl" "$1" "$device_number" \
		$(list_namespaces mnt) $(awk '$4 ~ /^mnt:/ { print $5 }' /proc/self/mountinfo)
}

# release_namespaces SIGNAL MAJOR:MINOR: terminating processes is the last resort, if Perl is missing or the kernel has locked the mount.
release_namespaces() {
	unmount_in_namespaces "$2"
	# shellcheck disable=SC2046 # one argument for each process
	signal_users "$1" $(list_namespace_users "$2")
}

# Unmounts everything, and makes DRBD a secondary. It gives up shortly before the operation's timeout, to report why.
evict_until_released() {
	read_clock
	deadline_ms=$((now_ms + ${OCF_RESKEY_CRM_meta_timeout:-90000} * 4 / 5)) round=0
	while :; do
		round=$((round + 1)) eviction=KILL is_unmounted=''
		[ $round -gt $gentle_rounds ] || eviction=TERM
		if ! read_mounts || output=$(umount --all-targets --recursive "$device" 2>&1); then
			is_unmounted=yes
			output=$(change_state secondary 2>&1) && return
		fi
		read_clock
		[ "$now_ms" -lt "$deadline_ms" ] || refuse $OCF_ERR_GENERIC "$device is still in use: ${output%%"$newline"*}" || return
		evict_users $eviction
		[ -z "$is_unmounted" ] || release_namespaces $eviction "$drbd_major:$minor"
		sleep 0.3
	done
}

release_device() {
	paused_nfs_threads=''
	note_mount_points
	evict_until_released
	release_status=$?
	resume_nfs_server
	return $release_status
}
