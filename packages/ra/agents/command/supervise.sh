# shellcheck shell=sh
# supervise.sh STATUS_FILE: runs the command of ocf:systole:command as its user, and records its exit status.
#
# The parameters stay in the environment, where other users cannot read them. They are evaluated only after the
# privileges have been dropped, by `launch.sh`.

launch() {
	# The user may have no access to this directory, so the script is passed as text, like the environment file in `_variables`.
	_launch=$(cat "${0%/*}/launch.sh") || return
	IFS=: read -r USER _ uid gid _ HOME _ <<END
$(getent passwd "${OCF_RESKEY_user:-$(id -u)}")
END
	export _launch USER HOME LOGNAME="$USER"
	[ -z "$OCF_RESKEY_user" ] || set -- setpriv --reuid="$uid" --regid="$gid" --init-groups
	# shellcheck disable=SC2016 # the inner shell expands it
	"$@" /bin/sh -c 'eval "$_launch"' "$OCF_RESOURCE_INSTANCE"
}

launch
echo $? >"$1"
