# shellcheck shell=sh
# Starts the service in JOB_UNIT, and returns when it has finished. "systemctl start --wait" would need D-Bus.

# One with RemainAfterExit=yes has finished when it has no main process.
state() {
	case $(systemctl show -p ActiveState,SubState -- "$JOB_UNIT") in
	*SubState=exited*) echo exited ;;
	*ActiveState=inactive* | *ActiveState=failed*) echo stopped ;;
	*) echo running ;;
	esac
}

# A start would do nothing.
[ "$(state)" != exited ] || systemctl stop -- "$JOB_UNIT" || exit
systemctl start -- "$JOB_UNIT" || exit
while [ "$(state)" = running ]; do sleep 1; done
