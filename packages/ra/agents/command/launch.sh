# shellcheck shell=sh
# Replaces the agent's environment with the configured one, and runs the command. Runs as the service's user.

cd "${OCF_RESKEY_directory:-/}" || exit
_command=$OCF_RESKEY_command _environment=$OCF_RESKEY_environment
# shellcheck disable=SC2046 # one argument for each name
unset LC_ALL $(env | sed -n 's/^\(OCF_[A-Za-z0-9_]*\)=.*/\1/p')
export LANG="${LANG:-C.UTF-8}"

eval "$_variables"
unset _launch _variables

[ -z "$_environment" ] || eval "export $_environment"
eval "$_command"
