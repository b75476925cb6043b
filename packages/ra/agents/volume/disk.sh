# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Finds this node's disk by its ID, and prepares or erases it while DRBD is not using it. Only the cluster's commands request the latter.

# DRBD's generation identifier of a copy that has never had data.
blank_generation=0000000000000004
# DRBD remembers the size of each disk here, to find its metadata after the disk has been enlarged.
last_size_file=/var/lib/drbd/drbd-minor-$minor.lkbd
# It has the ID of a disk that failed while this node was the primary.
bypass_file=/var/lib/drbd/systole-$name.bypassed
metadata_minor=$minor

# metadata DISK COMMAND [ARGUMENT...]
metadata() {
	metadata_disk=$1 metadata_command=$2
	shift 2
	if is_drbd8; then metadata_format=v08; else
		metadata_format=v09
		case $metadata_command in
		create-md) set -- 1 ;;
		get-gi | set-gi) set -- --node-id $((1 - own_index)) "$@" ;;
		esac
	fi
	drbdmeta --force "$metadata_minor" $metadata_format "$metadata_disk" internal "$metadata_command" "$@" </dev/null
}

# DRBD keeps its ID in the last complete 4 KiB block, and a partition can end in the middle of one. blkid prints the ID in lowercase
# and without leading zeros. Unlike drbdmeta, it can read a disk that is in use.
has_own_id() {
	[ -b "$1" ] && disk_bytes=$(blockdev --getsize64 "$1") &&
		found_id=$(blkid -p --size $((disk_bytes / 4096 * 4096)) -n drbd -s UUID -o value "$1") || return 1
	while [ ${#found_id} -lt 16 ]; do found_id=0$found_id; done
	[ "$found_id" = "$lowercase_id" ]
}

# Prints the devices that could have a copy. A disk can end with the same block as its last partition or logical volume, so only
# the topmost device counts. DRBD's own devices are left out, because reading one blocks while its writes are suspended.
#
# A copy on a mapped device is looked for only among those. The device underneath has the same ID, but may be one path or half a mirror.
list_disks() {
	case $own_disk:$(readlink -f "$own_disk") in
	*/mapper/* | */dm-* | */md[0-9/-]*) names='/(mapper/|md)' ;;
	*) names=. ;;
	esac
	lsblk --raw --noheadings --paths --output NAME,SIZE,PKNAME --bytes | awk -v names="$names" '
		$1 !~ /^\/dev\/drbd/ && $1 ~ names && $2 > 0 { disks[$1]; parents[$3] }
		END { for (disk in disks) if (!(disk in parents)) print disk }' | sort
}

# Sets `backing` to the disk that has this copy. Device names can change between boots, so the configured one is only a hint.
find_disk() {
	lowercase_id=$(echo "$own_id" | tr A-F a-f) backing=$own_disk
	! has_own_id "$backing" || return 0
	for backing in $(list_disks); do
		! has_own_id "$backing" 2>/dev/null || return 0
	done
	backing=$own_disk
	[ -b "$backing" ] && grep -qs "$own_id" "$last_size_file" && metadata "$backing" check-resize >&2 && has_own_id "$backing"
}

remember_disk_size() {
	{ metadata "$backing" check-resize && sync -d "$last_size_file" "${last_size_file%/*}"; } >&2 || log "cannot write $last_size_file"
}

need_disk() {
	find_disk || refuse $OCF_ERR_GENERIC "no disk has the copy $own_id: $own_disk is missing, unreadable or erased"
}

is_blank() {
	generation=$(metadata "$backing" get-gi) && [ "${generation%%:*}" = $blank_generation ]
}

# A mount, swap, LVM, RAID and DRBD all hold a device exclusively, and wipefs then fails to open it.
check_unused() {
	attempt "use $1" wipefs --all --no-act "$1"
}

# Sets `signatures` to the types of everything that is recognized on a disk.
read_signatures() {
	signatures=$(wipefs --noheadings --output TYPE "$1") || refuse $OCF_ERR_GENERIC "cannot read $1"
}

# Whether the disk has only what an interrupted initialization leaves behind: metadata without an ID or data.
is_half_initialized() {
	[ "$signatures" = drbd ] && [ "$(metadata "$backing" read-dev-uuid)" = 0000000000000000 ] && is_blank
}

# The inverse of volumeSizeMib in the cib package.
check_capacity() {
	disk_bytes=$(blockdev --getsize64 "$1") || refuse $OCF_ERR_GENERIC "cannot read the size of $1" || return
	disk_mib=$((disk_bytes / 1048576))
	[ $((disk_mib - (disk_mib + 32767) / 32768 - 1)) -ge "$size_mib" ] ||
		refuse $OCF_ERR_GENERIC "$1 is too small: it has $disk_mib MiB, and the volume needs $size_mib MiB plus DRBD's metadata"
}

agent_initialize() {
	agent_validate || return
	! find_disk || return $OCF_SUCCESS
	backing=$own_disk
	[ -b "$backing" ] || refuse $OCF_ERR_GENERIC "$backing is not a block device" || return
	check_unused "$backing" && check_capacity "$backing" && read_signatures "$backing" || return
	[ -z "$signatures" ] || is_half_initialized ||
		refuse $OCF_ERR_GENERIC "$backing is not empty: it has a signature of type ${signatures%%"$newline"*}" || return
	# drbdmeta refuses a device number that is in use, as it is while a working disk is being replaced.
	metadata_minor=-
	attempt "create DRBD's metadata on $backing" metadata "$backing" create-md &&
		attempt "label $backing" metadata "$backing" write-dev-uuid "$own_id" && attempt "flush $backing" sync -d "$backing" &&
		rm -f "${last_size_file%/*}/drbd-minor--1.lkbd"
}

# Gives the copy its first generation, and a size that also fits on the peer's disk. DRBD would otherwise use this whole disk.
mark_as_source() {
	read -r generation </proc/sys/kernel/random/uuid
	metadata "$backing" apply-al && metadata "$backing" dump-md >"$root.metadata" &&
		sed -i "s/^la-size-sect .*/la-size-sect $((size_mib * 2048));/" "$root.metadata" &&
		metadata "$backing" restore-md "$root.metadata" && rm "$root.metadata" &&
		metadata "$backing" set-gi "1${generation##*-}000:0:0:0:1:1"
}

# Whether the generation that is_blank has read is still the one from mark_as_source. Replication adds a history.
is_first_generation() {
	zero=0000000000000000
	case $generation in 1????????????000:$zero:$zero:$zero:*) return 0 ;; *) return 1 ;; esac
}

# A copy counts as formatted once it has a generation, which is written last. It is never formatted again.
agent_format() {
	agent_validate && need_disk || return
	[ ! -d "$runtime" ] || refuse $OCF_ERR_GENERIC "the cluster is already running the volume $name" || return
	! mountpoint -q "$root" || return $OCF_SUCCESS
	check_unused "$backing" && make_root || return
	if is_blank; then
		attempt "create a file system on $backing" mkfs.ext4 -q -F -b 4096 -m 1 -E nodiscard "$backing" "${size_mib}M" &&
			attempt "write DRBD's metadata on $backing" mark_as_source && attempt "flush $backing" sync -d "$backing" || return
	elif ! is_first_generation; then
		# Writes that bypass DRBD would make the copies differ.
		refuse $OCF_ERR_GENERIC "$backing has already been replicated, and can only be mounted by the cluster" || return
	fi
	attempt "mount $backing" mount -t ext4 "$backing" "$root"
}

# DRBD's signature is erased last, so that an interrupted run can be repeated. The cluster may be running the volume on
# the disk that this one was meant to replace.
agent_erase() {
	agent_validate || return
	find_disk || { backing=$own_disk && [ -b "$backing" ] && read_signatures "$backing" && is_half_initialized; } || return $OCF_SUCCESS
	! grep -qs "^$own_id " "$runtime/disk" || refuse $OCF_ERR_GENERIC "the cluster is still running the volume $name" || return
	[ -d "$runtime" ] || unmount_setup || return
	attempt "erase $backing" wipefs --all --types ext4 "$backing" && attempt "erase $backing" wipefs --all "$backing" || return
	# wipefs misses DRBD's signature if the size of the disk is not a multiple of 4 KiB.
	metadata_minor=-
	! has_own_id "$backing" || attempt "erase $backing" metadata "$backing" wipe-md || return
	[ -d "$runtime" ] || rm -f "$last_size_file"
}

# The caller mounts the disk, which would replay the journal of a file system that a resynchronization has only half written.
agent_locate() {
	agent_validate || return
	! grep -qsx "$own_id" "$bypass_file" ||
		refuse $OCF_ERR_GENERIC "the disk has failed and missed writes. The current data is on the disk of $peer, which \"mount -t ext4\" can mount" || return
	need_disk || return
	generation=$(metadata "$backing" get-gi) || refuse $OCF_ERR_GENERIC "cannot read DRBD's metadata on $backing" || return
	is_complete "$generation" || is_withheld_copy "$generation" ||
		refuse $OCF_ERR_GENERIC "the copy on $backing is incomplete, because its synchronization was interrupted" || return
	echo "$backing"
}
