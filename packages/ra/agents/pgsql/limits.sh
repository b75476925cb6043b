# shellcheck shell=sh
# The settings that must be at least as high on a standby as on the primary that wrote the WAL. The control file has the primary's values.

# In the order of pg_controldata.
limit_names='max_connections max_worker_processes max_wal_senders max_prepared_transactions max_locks_per_transaction'

required_limits() {
	control_value 'max_[a-z_]* setting' | xargs
}

# configured_values NAME...: prints one line for each, with the value that the operator's files and options give it.
configured_values() {
	# shellcheck disable=SC2016 # the inner shell expands these, and splits start_opt as it does for pg_ctl
	as_owner sh -c 'program=$1 data=$2 config=$3; shift 3; for name; do
		"$program" -C "$name" -D "$data" -c config_file="$config" '"${OCF_RESKEY_start_opt:-}"' || exit; done' sh \
		"$bin/postgres" "$data" "$config" "$@" 2>/dev/null
}

# Sets `limit_options` for the start of a standby, and records each limit as CONFIGURED:RUNNING. Options override even ALTER SYSTEM.
# shellcheck disable=SC2046,SC2086 # one argument for each value
choose_limits() {
	limit_options='' chosen='' required="$(required_limits) "
	clear_flag limits
	# Reading the files takes five processes, so a crashed server first gets the values that the report has just read.
	set -- $(sed -n '2,6p' "$run_dir/configured" 2>/dev/null || configured_values $limit_names)
	clear_flag configured
	# The start fails, and its log has the cause.
	[ $# = 5 ] && [ "$required" != ' ' ] || return 0
	for setting in $limit_names; do
		decide_limit "$1" "${required%% *}" "$1"
		[ "$verdict" = right ] || limit_options="$limit_options -c $setting=$limit"
		chosen="$chosen $1:$limit" required=${required#* }
		shift
	done
	[ -z "$limit_options" ] || note "starting with higher values than configured, because the WAL requires them:$limit_options"
	echo "$chosen" >"$run_dir/limits"
}

# An earlier release starts a server with the configured values, and does not record them.
record_running_limits() {
	chosen=$(sql 3 "SELECT string_agg(current_setting(name) || ':' || current_setting(name), ' ' ORDER BY place)
		FROM unnest(string_to_array('$limit_names', ' ')) WITH ORDINALITY AS limits (name, place)" 2>/dev/null) &&
		echo "$chosen" >"$run_dir/limits"
}

# has_limit VERDICT: whether a limit of the standby that was last started is too-low or too-high.
has_limit() {
	has_flag limits || record_running_limits || return
	read -r chosen <"$run_dir/limits"
	# shellcheck disable=SC2046 # one argument for each value
	set -- "$1" $(required_limits)
	[ $# = 6 ] || return
	wanted=$1
	for values in $chosen; do
		shift
		decide_limit "${values%:*}" "$1" "${values#*:}"
		[ "$verdict" != "$wanted" ] || return 0
	done
	return 1
}
