# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Releases what uses the volume from inside the kernel, where no process can be terminated: swap files, loop devices, NFS exports and
# overlay mounts.

# Reading the pages of a swap file back can take a while.
swapoff_timeout_s=30
# How often a monitor repeats an attempt to disable one.
swapoff_interval_ms=60000

# unescape TEXT: prints a path from one of the kernel's tables, which write some characters in octal.
unescape() {
	printf '%b\n' "$(printf %s "$1" | sed 's/\\/\\0/g')"
}

# Sets `mount_points` to where the volume is mounted, in the notation of the mount table. Call it before anything is unmounted.
note_mount_points() {
	read_mounts
	mount_points=$(printf '%s\n' "$mounts" | cut -d ' ' -f 5
		printf '%s\n' "$root:$directories" | tr : '\n' | sed 's/ /\\040/g')
}

# Copies the lines whose first field is a path on the volume. It compares only text, because the volume may already be unmounted.
select_on_volume() {
	POINTS=$mount_points awk '
		BEGIN { count = split(ENVIRON["POINTS"], points, "\n") }
		{ for (i = 1; i <= count; i++) if (points[i] != "" && index($1 "/", points[i] "/") == 1) { print; next } }'
}

disable_swap() {
	log "disabling the swap space $1, which is using $device"
	timeout $swapoff_timeout_s swapoff "$1" </dev/null
}

disable_swap_files() {
	[ -e /proc/swaps ] || return 0
	select_on_volume </proc/swaps | while read -r path _; do disable_swap "$(unescape "$path")"; done
}

# Sets `swap_file` to one that is active on the volume, and `swapped_kib` to its usage. Most nodes need no process for this.
find_swap_file() {
	swap_file=''
	[ -e /proc/swaps ] || return
	while read -r _ swap_type _; do [ "$swap_type" != file ] || swap_file=unknown; done </proc/swaps
	[ -n "$swap_file" ] || return
	note_mount_points
	read -r swap_file _ _ swapped_kib _ <<-END
		$(select_on_volume </proc/swaps | sort -n -k 4)
	END
	[ -n "$swap_file" ] && swap_file=$(unescape "$swap_file")
}

# Half of the available memory is left to the programs.
fits_into_memory() {
	[ $((2 * $1)) -le "$(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)" ]
}

# A demotion has no time to read a full swap file back, and would get the node fenced. The monitor disables it while it is nearly empty.
report_swap_file() {
	if ! is_alive "$runtime/swapoff.pid"; then
		fits_into_memory "$swapped_kib" || refuse $OCF_DEGRADED_PROMOTED \
			"the swap file $swap_file is on the volume, and too full to be disabled, so a move may get this node fenced; add swap space on another disk, and run swapoff" ||
			return
		if is_due swapoff $swapoff_interval_ms; then
			warn "disabling the swap file $swap_file, which would keep the volume from moving; put swap space on another disk"
			start_background "$runtime/swapoff.pid" /dev/null swapoff "$swap_file"
		fi
	fi
	refuse $OCF_DEGRADED_PROMOTED "the swap file $swap_file is on the volume, and is being disabled; put swap space on another disk"
}

detach_loop_devices() {
	for loop in $(losetup --list --noheadings --output NAME,BACK-MAJ:MIN | awk -v number="$drbd_major:$minor" '$2 == number { print $1 }'); do
		! grep -qs "^$loop " /proc/swaps || disable_swap "$loop"
		log "detaching $loop, which is using $device"
		umount --all-targets --recursive --quiet "$loop"
		losetup --detach "$loop"
	done
}

is_used_by_nfs_clients() {
	select_on_volume </proc/net/rpc/nfsd.export/content | grep -q . ||
		grep -qs "$(printf '[ "]%02x:%02x:' $drbd_major "$minor")" /proc/fs/nfsd/clients/*/states /proc/locks
}

# release_nfs_server SIGNAL: flushing its caches releases an idle export. Active clients, and their open files and locks, are dropped
# only when its threads stop. The exports stay, so that they work when the volume returns.
release_nfs_server() {
	read -r threads 2>/dev/null </proc/fs/nfsd/threads && [ "$threads" -gt 0 ] || return 0
	if [ "$1" = KILL ] && is_used_by_nfs_clients; then
		log "pausing the NFS server, whose clients are using $device"
		paused_nfs_threads=$threads
		timeout $search_timeout_s rpc.nfsd 0
	fi
	timeout $search_timeout_s exportfs -f
}

resume_nfs_server() {
	[ -z "$paused_nfs_threads" ] || timeout $search_timeout_s rpc.nfsd "$paused_nfs_threads" || warn "cannot restart the NFS server"
}

# resolve_paths PATHS: follows the symbolic links in each line, in the notation of the mount table. The targets need not exist any more.
resolve_paths() {
	unescape "$1" | timeout -s KILL $search_timeout_s xargs -r -d '\n' realpath -m -- | sed 's/\\/\\134/g; s/ /\\040/g; s/\t/\\011/g'
}

# list_overlays MOUNT_TABLE...: prints "MAJOR:MINOR MOUNT_POINT" for the overlay mounts that have a layer on the volume. The table has
# each layer as it was named in the mount options.
list_overlays() {
	layers=$(grep -hs ' - overlay ' "$@" | awk '{
		count = split($NF, words, /[,:=]/)
		for (i = 1; i <= count; i++) if (words[i] ~ /^\//) print words[i], $3, $5
	}' | sort -u)
	[ -n "$layers" ] || return 0
	# The resolved paths count only if there is exactly one for each layer.
	{ resolve_paths "$(printf '%s\n' "$layers" | cut -d ' ' -f 1)"; printf '%s\n' "$layers"; } | awk '
		NF == 1 { resolved[++paths] = $0 }
		NF == 3 { print; overlay[++count] = $2 " " $3 }
		END { if (paths == count) for (i = 1; i <= count; i++) print resolved[i], overlay[i] }
	' | select_on_volume | cut -d ' ' -f 2- | sort -u
}

# list_path_users DIRECTORY: the files of an overlay may report the device of one of its layers, so they are also found by their path.
list_path_users() {
	{
		find /proc/[0-9]*/fd/* -maxdepth 0 -printf '%p %l\n' | grep -F " $1/"
		grep -lF " $1/" /proc/[0-9]*/maps
	} 2>/dev/null | cut -d / -f 3
}

# release_overlays SIGNAL: an overlay keeps the device open even after the volume has been unmounted.
# shellcheck disable=SC2046 # one argument for each process
release_overlays() {
	list_overlays /proc/self/mountinfo | while read -r overlay point; do
		point=$(unescape "$point")
		log "unmounting the overlay $point, which is using $device"
		umount --recursive "$point" || signal_users "$1" $(list_file_users "$overlay") $(list_path_users "$point")
	done
	[ "$1" = KILL ] || return 0
	# A container's root directory may be such an overlay. Its processes can be found only while it is mounted.
	for overlay in $(list_overlays /proc/[0-9]*/mountinfo | cut -d ' ' -f 1 | sort -u); do
		signal_users KILL $(list_file_users "$overlay")
		release_namespaces KILL "$overlay"
	done
}

# release_kernel_users SIGNAL
release_kernel_users() {
	disable_swap_files
	detach_loop_devices
	release_nfs_server "$1"
	release_overlays "$1"
}
