# shellcheck shell=sh
# Starts the service in JOB_UNIT, and returns when it has finished. "systemctl start --wait" would need D-Bus.

# The job's drop-in keeps the service active after its main process has exited.
state() {
	case $(systemctl show -p ActiveState,SubState -- "$JOB_UNIT") in
	*SubState=exited*) echo exited ;;
	*ActiveState=inactive* | *ActiveState=failed*) echo stopped ;;
	*) echo running ;;
	esac
}

has_processes() {
	cgroup=$(systemctl show -p ControlGroup --value -- "$JOB_UNIT") || exit
	[ -n "$cgroup" ] && grep -qs . "/sys/fs/cgroup$cgroup/cgroup.procs" "/sys/fs/cgroup/systemd$cgroup/cgroup.procs"
}

# A start would do nothing.
[ "$(state)" != exited ] || systemctl stop -- "$JOB_UNIT" || exit
systemctl start -- "$JOB_UNIT" || exit
while [ "$(state)" = running ]; do sleep 1; done
[ "$(state)" = exited ] || exit 0

# If processes remain, the agent reports that, and stops the service. Otherwise the result must include its stop commands.
while has_processes; do
	[ "$JOB_PATIENCE_S" -gt 0 ] || exit 0
	JOB_PATIENCE_S=$((JOB_PATIENCE_S - 1))
	sleep 1
done
systemctl stop -- "$JOB_UNIT"
