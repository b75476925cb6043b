# shellcheck shell=sh
# Finds the files of a database that would stay behind when its storage moves to another node.

# is_local PATH: whether it is on a disk that this machine mounts by itself. The path need not exist.
is_local() {
	existing=$1
	while [ ! -e "$existing" ] && [ "$existing" != "${existing%/*}" ]; do existing=${existing%/*}; done
	read -r type mount_point <<END
$(findmnt --noheadings --first-only --output FSTYPE,TARGET --target "${existing:-/}")
END
	case $type in nfs* | cifs | smb3 | ceph | gfs2 | ocfs2 | fuse.* | '') return 1 ;; esac
	[ "$mount_point" = / ] || findmnt --fstab --options nonoauto --mountpoint "$mount_point" >/dev/null
}

# report_local_files PATHS: ends the check. There is one path per line, and the first is the data directory. If that is local too,
# the server does not move with its storage. `status/src/resilience/local-files.ts` reads the report.
report_local_files() {
	data_directory=$(echo "$1" | head -n 1)
	if [ -z "$data_directory" ] || is_local "$data_directory"; then exit 0; fi
	left=$(echo "$1" | sed 1d | sort -u | while read -r path; do ! is_local "$path" || echo "$path"; done | paste -sd ' ')
	[ -n "$left" ] || exit 0
	echo "degraded: files that a failover leaves behind: $left; move them into $data_directory"
	exit 190
}
