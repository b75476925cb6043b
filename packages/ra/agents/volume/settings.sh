# shellcheck shell=sh disable=SC2034,SC2086 # the variables are shared, and the exit codes are numbers
# The parameters of the volume agent, and their validation.

name=$OCF_RESKEY_name
directories=$OCF_RESKEY_directories
size_mib=$OCF_RESKEY_size
minor=$OCF_RESKEY_minor
port=$OCF_RESKEY_port
self=$OCF_RESKEY_CRM_meta_on_node
primitive=${instance%%:*}
# Any value that is not false asks for the protection.
case $OCF_RESKEY_strict in '' | 0 | [FfNn]* | [Oo][Ff][Ff]) strict='' ;; *) strict=yes ;; esac
case $OCF_RESKEY_encrypt in '' | 0 | [FfNn]* | [Oo][Ff][Ff]) encrypted='' ;; *) encrypted=yes ;; esac

resource=systole-$name
device=/dev/drbd$minor
root=/run/systole-volumes/$name
# It exists while the instance is started, even if no disk could be attached.
runtime=$state_dir/volume-$name

# The daemon derives this file from the cluster key. With the device number, one volume cannot connect to another.
secret_file=${SYSTOLE_SOCKET:-/run/systole/systole.sock}
secret_file=${secret_file%/*}/volume-secret
secret=$OCF_RESKEY_secret
if [ -z "$secret" ] && read -r secret 2>/dev/null <"$secret_file"; then secret=$secret-$minor; fi

# refuse CODE REASON
refuse() {
	reason "$2"
	return "$1"
}

# Sets the fields of this node's copy and of the peer's. `own_index` is the position in the list.
read_copies() {
	copy_count=0 own_id='' peer=''
	[ -n "$self" ] || read -r self </proc/sys/kernel/hostname
	set -f
	for copy in $OCF_RESKEY_copies; do
		IFS=, read -r copy_node copy_address copy_id copy_disk <<END
$copy
END
		if [ "$copy_node" = "$self" ]; then
			own_address=$copy_address own_id=$copy_id own_disk=$copy_disk own_index=$copy_count
		else
			peer=$copy_node peer_address=$copy_address peer_id=$copy_id
		fi
		copy_count=$((copy_count + 1))
	done
	set +f
	peer_endpoint="$peer_address port $port"
}

# each_directory FUNCTION: calls it with each directory, until it fails.
each_directory() {
	remaining=$directories:
	while [ -n "$remaining" ]; do
		"$1" "${remaining%%:*}" || return
		remaining=${remaining#*:}
	done
}

check_directory() {
	case $1/ in
	[!/]* | *//* | */./* | */../* | / | *[[:cntrl:]\\]*)
		refuse $OCF_ERR_CONFIGURED "\"$1\" in directories must be a normalized absolute path, such as /var/lib/wiki"
		;;
	esac
}

# check_word PARAMETER VALUE CHARACTERS: these values are written into DRBD's configuration.
check_word() {
	case $2 in
	'' | *[!$3]*) refuse $OCF_ERR_CONFIGURED "the parameter $1 is missing or invalid; see: systole ra info ocf:systole:volume" ;;
	esac
}

check_parameters() {
	check_word name "$name" 'A-Za-z0-9_.-' && check_word size "$size_mib" 0-9 && check_word minor "$minor" 0-9 &&
		check_word port "$port" 0-9 && check_word copies "$OCF_RESKEY_copies" 'A-Za-z0-9 ,#+.:=@_/-' &&
		each_directory check_directory || return
	{ [ "$copy_count" = 2 ] && [ -n "$peer" ]; } ||
		refuse $OCF_ERR_CONFIGURED "copies must list two different nodes, each as NODE,ADDRESS,ID,DISK"
}

# Only the actions that configure DRBD need it. The set-up runs without the daemon, which would substitute a stored secret.
check_secret() {
	if [ -n "$OCF_RESKEY_secret" ]; then
		check_word secret "$secret" 'A-Za-z0-9+/=_-' || return
		[ ${#secret} -le 63 ] || refuse $OCF_ERR_CONFIGURED "the secret must not be longer than 63 characters"
	elif [ -z "$secret" ] && [ "$action" != validate-all ]; then
		refuse $OCF_ERR_GENERIC "cannot read the replication secret from $secret_file; restart the daemon, which writes it"
	fi
}

check_own_copy() {
	[ -n "$own_id" ] || refuse $OCF_ERR_ARGS "$self has no copy of the volume $name" || return
	case ${#own_id}:$own_id in
	16:*[!0-9A-F]* | 16:0000000000000000) ;;
	16:*) return 0 ;;
	esac
	refuse $OCF_ERR_ARGS "the ID of the copy on $self must be 16 uppercase hexadecimal digits, not \"$own_id\""
}

check_installation() {
	for program in drbdadm:drbd-utils mkfs.ext4:e2fsprogs blkid:util-linux flock:util-linux; do
		command -v "${program%:*}" >/dev/null ||
			refuse $OCF_ERR_INSTALLED "${program%:*} is missing; install the package ${program#*:}" || return
	done
	[ -e /proc/drbd ] || modprobe drbd ||
		refuse $OCF_ERR_INSTALLED "cannot load the kernel module drbd; install a kernel or a module package that includes it"
}
