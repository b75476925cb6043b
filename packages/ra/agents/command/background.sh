# shellcheck shell=sh
# background.sh PIDFILE LOG COMMAND...: `start_background` as a program, so that systemd-run can put it in a scope.

# shellcheck source=../background.sh
. "${0%/*}/../background.sh"
start_background "$@"
