# shellcheck shell=sh disable=SC2034,SC2154 # the variables are shared with the other files of the agent
# What a promotion needs from its node, besides a current copy. The standby's monitor checks it, so that a failover does not find out first.

# obstruct TEXT: sets `obstacle` to the problem and its remedy, and fails.
obstruct() {
	obstacle=$1
	return 1
}

is_empty_directory() {
	for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
		if [ -e "$entry" ] || [ -L "$entry" ]; then return 1; fi
	done
}

# A missing mount point is created by the promotion.
check_mount_point() {
	existing=$1
	until [ -e "$existing" ] || [ -L "$existing" ] || [ -z "$existing" ]; do existing=${existing%/*}; done
	if [ ! -d "$existing/" ]; then
		obstruct "$existing is not a directory; move it away"
	elif [ "$existing" != "$1" ]; then
		[ -w "$existing/" ] || obstruct "$1 is missing, and its parent directory is read-only; create it"
	else
		is_empty_directory "$1" || obstruct "$1 is not empty, and the volume $name would hide its files; move them away"
	fi
}

# A kernel upgrade can remove the modules of the running kernel.
check_ext4() {
	grep -qsw ext4 /proc/filesystems || modprobe ext4 2>/dev/null ||
		obstruct "the kernel module ext4 cannot be loaded; reboot into an installed kernel"
}

check_mount_program() {
	command -v mount >/dev/null || obstruct "the program mount is missing; install it"
}

# Corrects the report of a secondary that is in sync. The promotion score stays, so that a failover is still attempted.
describe_readiness() {
	[ "$state" = in-sync ] || return 0
	each_directory check_mount_point && check_ext4 && check_mount_program && return
	state=broken cause="cannot be promoted: $obstacle" codes=not-promotable
}
