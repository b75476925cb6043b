# shellcheck shell=sh
# Configures, starts, stops and queries the local server.

bin=${pgctl%/*}
psql=${OCF_RESKEY_psql:-$bin/psql}
owner=${OCF_RESKEY_pgdba:-postgres}
replication_user=${OCF_RESKEY_repuser:-postgres}
port=${OCF_RESKEY_pgport:-5432}
logfile=${OCF_RESKEY_logfile:-/var/log/postgresql/$name.log}
config=${OCF_RESKEY_config:-$data/postgresql.conf}
settings=$run_dir/postgresql.conf

read_owner() {
	IFS=: read -r _ _ owner_uid owner_gid _ owner_home _ <<END
$(getent passwd "$owner")
END
}

# Sets `session_options`, which override what the configuration files, ALTER ROLE and ALTER DATABASE give to the agent's sessions.
choose_session_options() {
	set -- role=none search_path=pg_catalog standard_conforming_strings=on client_min_messages=warning synchronous_commit=local \
		statement_timeout=0 lock_timeout=0 idle_session_timeout=0 idle_in_transaction_session_timeout=0 \
		'default_transaction_isolation=read\\ committed' default_transaction_read_only=off
	read -r major_version 2>/dev/null <"$data/PG_VERSION" && is_number "$major_version" || major_version=0
	[ "$major_version" -lt 17 ] || set -- "$@" transaction_timeout=0
	session_options=''
	for option; do session_options="$session_options -c $option"; done
	session_options="options='${session_options# }'"
}

# The address moves with the primary. The timeouts end a connection that it leaves behind, and a standby is never accepted as a source.
describe_primary() {
	choose_tls_options
	choose_session_options
	primary_conninfo="host=${OCF_RESKEY_master_ip:-} port=$port user=$replication_user target_session_attrs=primary connect_timeout=5 \
keepalives_idle=2 keepalives_interval=2 keepalives_count=4 tcp_user_timeout=10000 ${tls_options:+$tls_options }${OCF_RESKEY_primary_conninfo_opt:-}"
	primary="$session_options $primary_conninfo"
}

# Unlike su and runuser, setpriv does not log a session for every monitor.
as_owner() {
	setpriv --reuid "$owner_uid" --regid "$owner_gid" --init-groups env -i -C / HOME="$owner_home" PATH="$PATH" LC_ALL=C "$@"
}

# Adds a line to the server's log, where an operator looks first.
note() {
	log "$*"
	echo "$(date '+%F %T %Z') systole: $*" | as_owner tee -a "$logfile" >/dev/null
}

# run_sql SECONDS CONNECTION STATEMENT: prints rows with spaces between the columns. The status is 124 after a timeout; 0 s means none.
run_sql() {
	as_owner timeout --foreground -s TERM -k 1 "$1" "$psql" -XwqAt -F ' ' -P null=- -d "$2" -c "$3" </dev/null
}

# sql SECONDS STATEMENT [CONNECTION_SETTINGS]
sql() {
	run_sql "$1" "host='${OCF_RESKEY_socketdir:-$socket_dir}' port=$port dbname=postgres application_name=systole $session_options ${3:-}" "$2"
}

# A replication connection does not count towards max_connections.
sql_if_full() {
	sql "$1" "$2" 2>/dev/null || { [ $? = 2 ] && sql "$1" "$2" replication=database 2>/dev/null; }
}

# Sets `postmaster`, `socket_dir` and `server_status`. A pid file may be left over from before a reboot.
is_running() {
	server_status='' socket_dir=''
	{ read -r postmaster && read -r _ && read -r _ && read -r _ && read -r socket_dir && read -r _ && read -r _ && read -r server_status; } \
		2>/dev/null <"$data/postmaster.pid"
	is_number "${postmaster:-}" && read -r program 2>/dev/null <"/proc/$postmaster/comm" || return
	case $program in postgres | postmaster) ;; *) return 1 ;; esac
	# shellcheck disable=SC3013 # dash, bash and BusyBox have -ef
	[ "/proc/$postmaster/cwd" -ef "$data" ] || as_owner test "/proc/$postmaster/cwd" -ef "$data"
}

is_standby() {
	[ -e "$data/standby.signal" ]
}

# Prints the IDs of all processes of the server, including those that outlive a killed postmaster and one that is just being launched.
server_processes() {
	real_data=$(realpath -m "$data")
	{
		# A server in a container may have the same path, so the directory itself is compared.
		# shellcheck disable=SC2016 # the inner shell expands these
		as_owner sh -c 'data=$1; shift; find -L "$@" -maxdepth 0 -samefile "$data"; find "$@" -maxdepth 0 -lname "$data (deleted)"' \
			sh "$real_data" /proc/[0-9]*/cwd 2>/dev/null | sed 's/cwd$/comm/' | xargs -r grep -lsxE 'postgres|postmaster'
		grep -ls "config_file[=]$settings" /proc/[0-9]*/cmdline
	} | cut -d / -f 3 | sort -u
}

# processes_titled TEXT: prints the IDs of the server's processes whose title begins with this regular expression.
processes_titled() {
	server_processes | sed 's,.*,/proc/&/cmdline,' | xargs -r grep -lsE "^postgres: (.*: )?$1" | cut -d / -f 3
}

has_exited() {
	[ -z "$(server_processes)" ]
}

quoted() {
	case $1 in *\\* | *\'* | *[[:cntrl:]]) set -- "$(printf %s "$1" | sed "s/[\\']/&&/g")" ;; esac
	printf "'%s'" "$1"
}

# Recovery follows the newest timeline that it finds in the archive, even if its own WAL has diverged from that. A promotion needs the
# archive to choose an unused timeline.
may_read_archive() {
	! is_standby || is_marked following || is_marked restoring || ${is_promoting:-false}
}

# edit_auto_conf PATTERN SED_COMMAND: edits the matching lines of the file of ALTER SYSTEM, which overrides all others.
edit_auto_conf() {
	! grep -qsiE "$1" "$data/postgresql.auto.conf" ||
		{ as_owner sed -i -E "/$1/I$2" "$data/postgresql.auto.conf" && sync -d "$data/postgresql.auto.conf"; }
}

# write_settings [LINES]: the operator's postgresql.conf, or these lines, override the settings above them, but not those below.
write_settings() {
	free_mib=$(($(free_kib "$data/pg_wal/") / 1024))
	source='' slot=$slot_prefix retry=10s
	! is_marked following || { read_source && name_slot "$source_node" "$self" && source="$primary_conninfo application_name=$self" retry=1s; }
	name_awaited
	archive_source=${OCF_RESKEY_restore_command:+restore_command = $(quoted "$OCF_RESKEY_restore_command")}
	may_read_archive || archive_source="restore_command = ''"
	managed='synchronous_standby_names|primary_conninfo|primary_slot_name|recovery_min_apply_delay|recovery_target_action' targets=''
	is_marked restoring || managed="$managed|recovery_target[a-z_]*" targets="recovery_target_timeline = latest
$(printf "recovery_target%s = ''\n" '' _lsn _name _time _xid)"
	choose_tls_settings
	[ -z "$tls_settings" ] || managed=$managed${tls_names:+|$tls_names}
	cat >"$settings.new" <<END || return
# Generated by ocf:systole:pgsql. Edit the included file instead.
max_slot_wal_keep_size = $((free_mib / 4 + 32))MB
wal_keep_size = $((free_mib > 2048 ? 128 : 32))MB
wal_receiver_timeout = 10s
${1:-include $(quoted "$config")}
port = $port
hot_standby = on
wal_log_hints = on
restart_after_crash = on
update_process_title = on
$targets
recovery_target_action = pause
recovery_min_apply_delay = 0
wal_receiver_status_interval = 1s
wal_retrieve_retry_interval = $retry
primary_slot_name = $slot
primary_conninfo = $(quoted "$source")
synchronous_standby_names = $(quoted "$expected_names")
${OCF_RESKEY_socketdir:+unix_socket_directories = $(quoted "$OCF_RESKEY_socketdir")}
$archive_source
$tls_settings
END
	chmod 644 "$settings.new" && mv "$settings.new" "$settings" || return
	# ALTER SYSTEM, pg_basebackup -R and restore tools would override these settings.
	edit_auto_conf "^[[:space:]]*($managed)[[:space:]=]" d || return
	suspended='# Suspended by ocf:systole:pgsql: '
	if may_read_archive; then
		edit_auto_conf "^$suspended" "s/^$suspended//" || log "cannot restore restore_command in $data/postgresql.auto.conf"
	else
		edit_auto_conf '^[[:space:]]*restore_command[[:space:]=]' "s/^/$suspended/"
	fi
}

# Prints the value that the operator's files give to a setting.
operator_setting() {
	as_owner "$bin/postgres" -C "$1" -D "$data" -c config_file="$config" 2>/dev/null
}

is_config_valid() {
	operator_setting port >/dev/null
}

# An error in the operator's files would make the server ignore the whole reload, so its present settings then stand in for them.
reload_settings() {
	is_running || return
	if is_config_valid; then
		clear_flag bad-config
		write_settings
	else
		set_flag bad-config
		# The session's options would hide the configured values.
		write_settings "$(sql 3 "BEGIN ISOLATION LEVEL READ COMMITTED; SET ROLE NONE; SELECT name || ' = ' || ltrim(quote_literal(setting), 'E') FROM pg_settings
			WHERE source = 'configuration file'" "options=''")"
	fi && kill -HUP "$postmaster"
}

# launch_server OPTIONS: does not wait for a long recovery, which would delay the promotion of the other node.
launch_server() {
	[ -d "${OCF_RESKEY_socketdir:-/}" ] || install -d -o "$owner" "$OCF_RESKEY_socketdir"
	clear_flag promoted bad-config bad-certificate no-resume resume-wait backlog stamped inventory-due
	# Until the cluster has promoted this server, it must not acknowledge anything alone.
	set_flag sync && write_settings && kill_server || return
	is_in_use=false
	stamp_directories || log "cannot write $directory_record"
	is_in_use=true
	as_owner rm -f "$data/postmaster.pid" "$data/promote" "$data/recovery.signal"
	as_owner "$pgctl" start -s -w -t 2 -D "$data" -l "$logfile" -o "-c config_file=$settings ${OCF_RESKEY_start_opt:-} $1" </dev/null ||
		{ wait_until 30 is_launch_over && is_running; }
}

make_log_directory() {
	[ -d "${logfile%/*}" ] || install -d -o "$owner" "${logfile%/*}"
}

# Starts a standby.
start_server() {
	# A server that was a primary, or a directory that someone has put here, may have diverged.
	is_standby || { unmark following && as_owner touch "$data/standby.signal"; } || return
	make_log_directory
	# Replay may reach a record that raises a limit, which the control file then shows.
	while :; do
		has_flag configured && is_guess=true || is_guess=false
		choose_limits && launch_server "$limit_options" && return
		$is_guess || { has_flag limits && has_limit too-low; } || return
	done
}

# Starts the primary without recovery, and waits until it is ready.
resume_server() {
	make_log_directory
	unmark following && as_owner rm -f "$data/standby.signal" && launch_server '' || return
	while is_running; do
		[ "$server_status" != ready ] || return 0
		sleep 0.05
	done
	return 1
}

is_launch_over() {
	is_running || has_exited
}

# exit_cause SEVERITY: prints why the server has exited. A running server logs FATAL for many harmless events.
exit_cause() {
	disk_problem && return
	as_owner tail -n 8 "$logfile" 2>/dev/null | grep -E "$1|PANIC" | grep -v 'database system is' |
		tail -n 1 | sed -E 's/.*(FATAL|PANIC): *//; s/$/; /' | tr -d '\n'
	echo "see $logfile"
}

disk_problem() {
	full_disk "$data" || { [ -L "$data/pg_wal" ] && full_disk "$data/pg_wal/"; }
}
