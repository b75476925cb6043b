# shellcheck shell=sh disable=SC2034,SC2154 # the variables are the state files' and call.sh's
# DRBD 8.4 on one node. The peer does nothing by itself: a test sets what this node knows about it.

zero=0000000000000000

tool_modprobe() {
	[ "$*" != ext4 ] || { printf '\text4\n' >proc/filesystems && return; }
	[ "$*" = drbd ] || unsupported
	echo "$drbd_version" >proc/drbd
}

print_state() {
	if [ -n "$up" ]; then
		echo "exists resource name:$1 role:$role suspended:$suspended write-ordering:flush"
		echo "exists connection name:$1 conn-name:peer connection:$connection role:$peerRole congested:no"
		echo "exists device name:$1 volume:0 minor:$minor disk:$disk size:$sizeKib read:0 written:$writtenKib al-writes:0 bm-writes:0" \
			"upper-pending:0 lower-pending:$pendingRequests"
		echo "exists peer-device name:$1 conn-name:peer volume:0 replication:$replication peer-disk:$peerDisk resync-suspended:no" \
			"received:0 sent:0 out-of-sync:$unsyncedKib pending:0 unacked:0"
	fi
	echo 'exists -'
}

# refuse_change CODE TEXT
refuse_change() {
	die "$1" "$minor: State change failed: $2"
}

# run_handler NAME: runs the command from the resource's configuration, with the kernel's empty environment.
run_handler() {
	handler=$(sed -n "s/^ *$1 \"\(.*\)\";\$/\1/p" etc/drbd.d/systole-*.res)
	[ -n "$handler" ] || return 0
	update_kernel_files
	env -i PATH=/nonexistent /bin/sh -c "$handler"
}

promote() {
	[ "$peerRole" != Primary ] || refuse_change 11 '(-1) Multiple primaries not allowed by config'
	[ "$1" != --force ] || [ "$disk" = Diskless ] || disk=UpToDate
	if [ "$peerDisk" = DUnknown ] && { [ "$disk" = UpToDate ] || [ "$disk" = Consistent ]; }; then
		run_handler fence-peer
		[ $? != 4 ] || disk=UpToDate peerDisk=Outdated
	fi
	[ "$disk" = UpToDate ] || [ "$peerDisk" = UpToDate ] || refuse_change 17 '(-2) Need access to UpToDate data'
	[ "$peerDisk" != DUnknown ] || refuse_change 11 '(-7) Refusing to be Primary while peer is not outdated'
	store drbd role=Primary disk="$disk" peerDisk="$peerDisk"
}

demote() {
	! grep -qs " 147:$minor " proc/self/mountinfo proc/[0-9]*/mountinfo ||
		refuse_change 11 '(-12) Device is held open by someone'
	store drbd role=Secondary
}

# Writes the state to the metadata. A secondary that leaves a primary gracefully outdates itself.
take_down() {
	[ -n "$up" ] || return 0
	demote
	[ "$peerRole $disk" != 'Primary UpToDate' ] || disk=Outdated
	case $disk:$peerDisk in
	Diskless:* | Failed:*) ;;
	UpToDate:Outdated | UpToDate:Inconsistent) store "disks/$backing" state=UpToDate ;;
	UpToDate:*) store "disks/$backing" state=Consistent ;;
	*) store "disks/$backing" state="$disk" ;;
	esac
	rm -f "dev/drbd$minor"
	store drbd up= disk=Diskless connection=StandAlone replication=Off peerRole=Unknown peerDisk=DUnknown suspended=no
}

# verify START STOP: finishes immediately. The arguments are in sectors.
verify() {
	[ "$replication" = Established ] || refuse_change 11 '(-15) Need a connection to start verify or resync'
	[ -n "$verifyAlgorithm" ] || refuse_change 11 '(-14) Need a verify algorithm to start online verify'
	[ -z "$differenceAtMib" ] || [ $((differenceAtMib * 2048)) -lt "${1%s}" ] || [ $((differenceAtMib * 2048)) -ge "${2%s}" ] ||
		store drbd unsyncedKib=4
}

tool_drbdsetup() {
	case $1 in
	events2) [ "$2 $3" = '--now --statistics' ] || unsupported; print_state "$4" ;;
	down) take_down ;;
	primary | secondary)
		[ "$up $2" = "yes $minor" ] || die 10 "$2: Failure: (127) Device minor not allocated"
		if [ "$1" = primary ]; then promote "$3"; else demote; fi
		;;
	get-gi) [ "$disk" != Diskless ] && load_disk "$backing" && print_generation ;;
	verify) verify "${3#--start=}" "${4#--stop=}" ;;
	invalidate-remote) run_handler before-resync-source && store drbd replication=SyncSource peerDisk=Inconsistent ;;
	*) unsupported ;;
	esac
}

# Sets `minor` and `configured_disk` from the resource's file. This node's section comes first.
read_configuration() {
	included=$(sed -n 's/^include "\(.*\)";$/\1/p' "$configuration") && [ -e "$included" ] || die 10 'no resources defined!'
	configured_disk=''
	while read -r line; do
		case $line in
		'device minor '*) minor=${line##* } minor=${minor%;} ;;
		'on '*) line=${line#* disk \"} configured_disk=${configured_disk:-${line%%\"*}} ;;
		esac
	done <"$included"
}

attach() {
	load_disk "$configured_disk" || die 10 "$minor: Failure: (104) Can not open backing device."
	[ -n "$id" ] && [ -z "$enlarged" ] || die 1 'No valid meta data found'
	! is_held || die 10 "$minor: Failure: (104) Can not open backing device."
	[ "$state" != UpToDate ] || peerDisk=Outdated
	ln -sf "${configured_disk##*/}" "dev/drbd$minor"
	store drbd backing="${configured_disk##*/}" disk="$state" peerDisk="$peerDisk" sizeKib="$((sectors / 2))"
}

# disconnect [--force]
disconnect() {
	[ "$1" = --force ] || [ "$peerRole $disk" != 'Primary UpToDate' ] || store drbd disk=Outdated
	case $peerDisk in Outdated | Inconsistent) ;; *) peerDisk=DUnknown ;; esac
	store drbd connection=StandAlone replication=Off peerRole=Unknown peerDisk=$peerDisk
}

tool_drbdadm() {
	case $1 in
	fence-peer | before-resync-source | before-resync-target) run_handler "$1"; return ;;
	esac
	read_configuration
	[ -n "$up" ] || [ "$1" = new-resource ] || die 10 "$minor: Failure: (127) Device minor not allocated"
	case $1 in
	new-resource) store drbd up=yes role=Secondary ;;
	new-minor) mkdir -p "sys/block/drbd$minor" && store drbd minor="$minor" ;;
	attach) attach ;;
	net-options) store drbd verifyAlgorithm="${2#--verify-alg=}" ;;
	connect)
		[ "$connection" = StandAlone ] || die 10 'Failure: (102) Local address(port) already in use.'
		store drbd connection=Connecting
		;;
	disconnect) disconnect "$2" ;;
	outdate)
		# A copy that is in sync stays up to date.
		[ "$replication $peerDisk" != 'Established UpToDate' ] || return 0
		[ "$role" != Primary ] || refuse_change 17 '(-2) Need access to UpToDate data'
		case $disk in UpToDate | Consistent) store drbd disk=Outdated ;; esac
		;;
	suspend-io) store drbd suspended=user ;;
	resume-io) store drbd suspended=no ;;
	adjust) [ "$connection" != StandAlone ] || store drbd connection=Connecting ;;
	resize)
		bytes=$(wc -c <"dev/$backing")
		store drbd sizeKib=$((bytes / 1024 - 36 - (bytes + 134217727) / 134217728 * 4))
		;;
	*) unsupported ;;
	esac
}

# The flags are: consistent, was up to date, primary, connected, full synchronization, peer outdated, crashed.
print_generation() {
	case $state in
	Inconsistent) echo "$generation:0:0:0:0:0:0:0" ;;
	Outdated) echo "$generation:1:0:0:0:0:0:0" ;;
	Consistent) echo "$generation:1:1:0:0:0:0:0" ;;
	UpToDate) echo "$generation:1:1:0:0:0:1:0" ;;
	esac
}

# set_generation CURRENT:BITMAP:HISTORY:HISTORY:CONSISTENT:UP_TO_DATE
set_generation() {
	case $1 in
	*:0:0:0:1:1) store "$disk_file" state=Consistent generation="$(echo "${1%%:*}" | tr a-f A-F):$zero:$zero:$zero" ;;
	"${zero%0}4:0:0:0:0:0:0:0:0:0:0") store "$disk_file" state=Inconsistent generation="${zero%0}4:$zero:$zero:$zero" ;;
	"$generation:0:0:0:0:0:0:0") store "$disk_file" state=Inconsistent ;;
	"$generation:1:0:0:0:0:0:0") store "$disk_file" state=Outdated ;;
	*) unsupported ;;
	esac
}

# The file with the disk's last known size leads to the metadata after an enlargement, if its ID matches.
check_resize() {
	[ -z "$enlarged" ] || grep -qs "$id" "var/lib/drbd/drbd-minor-$1.lkbd" || die 1 'No valid meta data found'
	store "$disk_file" enlarged=
	printf '%s\t%s\n%s\n' "$(wc -c <"$2")" "$2" "0x$id" >"var/lib/drbd/drbd-minor-$1.lkbd"
}

# drbdmeta --force MINOR v08 DISK internal COMMAND [ARGUMENT]
tool_drbdmeta() {
	[ "$1 $3 $5" = '--force v08 internal' ] || unsupported
	load_disk "$4" || die 20 "open($4) failed: No such file or directory"
	case $6 in
	check-resize | get-gi | read-dev-uuid) ;;
	*) { [ "$up $2" != "yes $minor" ] || [ "$disk" = Diskless ]; } || die 20 "Device '$2' is configured!" ;;
	esac
	case $6:$id:$enlarged in create-md:* | check-resize:?*:* | *:?*:) ;; *) die 1 'No valid meta data found' ;; esac
	case $6 in
	create-md) store "$disk_file" id=$zero enlarged= state=Inconsistent sectors=0 generation="${zero%0}4:$zero:$zero:$zero" ;;
	wipe-md) store "$disk_file" id= ;;
	write-dev-uuid) store "$disk_file" id="$7" ;;
	read-dev-uuid) echo "$id" ;;
	get-gi) print_generation ;;
	set-gi) set_generation "$7" ;;
	apply-al) ;;
	dump-md) echo "la-size-sect $sectors;" ;;
	restore-md) store "$disk_file" sectors="$(sed -n 's/^la-size-sect \(.*\);$/\1/p' "$7")" ;;
	check-resize) check_resize "$2" "$4" ;;
	*) unsupported ;;
	esac
}
