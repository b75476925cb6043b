# shellcheck shell=sh disable=SC2034 # the variables are shared with the other files of the agent
# The Redis server of this node: its settings, its process, and queries. Nothing here depends on the cluster.

config=${OCF_RESKEY_config:-/etc/redis/redis.conf}
server_program=${OCF_RESKEY_bin:-redis-server}
client_program=${OCF_RESKEY_client_bin:-redis-cli}
user=${OCF_RESKEY_user:-redis}
response_timeout=${OCF_RESKEY_response_timeout:-5}
# Holds the pid file, and marks that last as long as the server's process.
runtime=$state_dir/redis-${instance%%:*}
pidfile=$runtime/pid
newline='
'
# A server that does not respond is busy if it has used this much CPU time meanwhile, in hundredths of a second.
busy_ticks=10
# A rewrite of the append-only file that has failed is repeated after this time, because each attempt may fill the disk again.
rewrite_pause_ms=60000

# Prints the settings that the agent needs from a configuration file and its includes, as NAME VALUE.
settings_in() {
	awk '
		{ name = tolower($1); sub(/^[ \t]*[^ \t]+[ \t]*/, ""); sub(/[ \t\r]+$/, "") }
		name !~ /^(include|port|bind|unixsocket|dir|logfile|requirepass|masteruser|masterauth|dbfilename|append(only|filename|dirname)|min-.*-to-write)$/ { next }
		/^\047.*\047$/ { $0 = substr($0, 2, length - 2); gsub(/\\\047/, "\047"); print name, $0; next }
		/^".*"$/ {
			for (rest = substr($0, 2, length - 2); at = index(rest, "\\"); rest = substr(rest, at + 2))
				plain = plain substr(rest, 1, at - 1) substr(rest, at + 1, 1)
			$0 = plain rest; plain = ""
		}
		{ print name, $0 }' "$1" |
		while IFS= read -r line; do
			case $line in
			include\ *) for file in ${line#* }; do settings_in "$file"; done ;;
			*) printf '%s\n' "$line" ;;
			esac
		done
}

read_settings() {
	port=6379 host=127.0.0.1 unixsocket='' data=/var/lib/redis logfile='' password='' username=${OCF_RESKEY_username:-}
	replication_user='' replication_password='' wants_aof='' snapshot_file=dump.rdb aof_file=appendonly.aof aof_directory=appendonlydir
	configured_minimum=''
	[ -r "$config" ] || return
	while IFS= read -r line; do
		value=${line#* }
		case $line in
		port\ *) port=$value ;;
		bind\ *) host=${value%% *} host=${host#-} ;;
		unixsocket\ *) unixsocket=$value ;;
		dir\ /*) data=$value ;;
		logfile\ *) logfile=$value ;;
		requirepass\ *) password=$value ;;
		masteruser\ *) replication_user=$value ;;
		masterauth\ *) replication_password=$value ;;
		dbfilename\ *) snapshot_file=$value ;;
		appendonly\ *) wants_aof=${value#[Nn][Oo]} ;;
		appendfilename\ *) aof_file=$value ;;
		appenddirname\ *) aof_directory=$value ;;
		min-*) configured_minimum=${value#0} ;;
		esac
	done <<END
$(settings_in "$config")
END
	case $host in '*' | 0.0.0.0) host=127.0.0.1 ;; '::*' | ::) host=::1 ;; esac
	case $logfile in '') logfile=$runtime/output ;; /*) ;; *) logfile=$data/$logfile ;; esac
	password=${OCF_RESKEY_password:-$password} manifest=$data/$aof_directory/$aof_file.manifest
}

# query COMMAND...: sets `reply`, which may be an error message. Fails if the server does not respond.
query() {
	query_once "$@" || return
	# If the default user is disabled, the only login in the configuration is the one for replication.
	case $reply in NOAUTH*) [ -z "$username" ] && [ -n "$replication_user" ] || return 0 ;; *) return 0 ;; esac
	username=$replication_user password=$replication_password
	query_once "$@"
}

query_once() {
	[ -z "$username" ] || set -- --user "$username" "$@"
	if [ -n "$unixsocket" ]; then set -- -s "$unixsocket" "$@"; else set -- -h "$host" -p "$port" "$@"; fi
	reply=$(
		# Arguments are visible to all users, whereas the environment is not.
		[ -z "$password" ] || export REDISCLI_AUTH="$password"
		exec timeout "$response_timeout" "$client_program" --raw "$@" 2>&1 </dev/null
	)
	set -- $?
	# The client reports a rejected login on a line of its own, and then sends the command anyway.
	login_error=''
	case $reply in
	'AUTH failed: '* | 'Warning: AUTH failed'*) login_error=${reply%%"$newline"*} reply=${reply#"$login_error"} reply=${reply#"$newline"} ;;
	esac
	[ "$1" != 0 ] || return 0
	# A full server closes each new connection, and its message may be lost in the reset.
	case $login_error$reply in
	*'max number of clients'*) reply='ERR max number of clients reached' ;;
	*'reset by peer'* | *'closed the connection'* | *'Broken pipe'*) reply=CLOSED ;;
	*) reply='' && return 1 ;;
	esac
}

# Sets `ticks` to the CPU time of the server's main thread.
read_ticks() {
	ticks=0
	is_alive "$pidfile" && read -r thread 2>/dev/null <"/proc/$pid/task/$pid/stat" || return 0
	# shellcheck disable=SC2086 # splits the fields that follow the command name
	set -- ${thread##*') '}
	ticks=$((${12} + ${13}))
}

# ask COMMAND...: sets `reply`, which begins with BUSY if a command blocks the server, and is empty if the server is hung.
ask() {
	read_ticks
	earlier_ticks=$ticks
	query "$@" || { read_ticks && [ $((ticks - earlier_ticks)) -lt $busy_ticks ]; } || reply=BUSY
}

# order COMMAND...: runs a command that returns OK.
order() {
	query "$@" || reply="no response in $response_timeout s"
	case $reply in OK*) return 0 ;; esac
	reason "Redis refused $*: $reply"
	return $OCF_ERR_GENERIC
}

# read_field NAME LIST: sets `item` to a value of a list such as `keys=1,expires=0`. Releases add fields anywhere.
read_field() {
	item=,$2
	case $item in *",$1="*) item=${item#*",$1="} item=${item%%,*} ;; *) return 1 ;; esac
}

read_number() {
	read_field "$@" && is_number "$item" && number=$item
}

# Reads INFO into variables. If it fails, `reply` is as `ask` has set it.
read_info() {
	role='' loading='' link='' upstream='' is_copying='' silent_s='' replid='' offset=0 replicas='' keys=0
	has_aof='' is_aof_current=1 aof_size=0 cannot_save='' has_aof_error='' has_rewrite_error=''
	ask INFO
	while IFS=: read -r field value; do
		# Every line ends with a carriage return.
		value=${value%?}
		case $field in
		role) role=$value ;;
		loading) loading=${value#0} ;;
		master_link_status) link=$value ;;
		master_host) upstream=$value ;;
		master_sync_in_progress) is_copying=${value#0} ;;
		master_last_io_seconds_ago) silent_s=$value ;;
		master_replid) replid=${value%????????????????????????????????} ;;
		master_repl_offset) offset=$value ;;
		slave*) ! is_number "${field#slave}" || replicas="$replicas $value" ;;
		aof_enabled) has_aof=${value#0} ;;
		aof_current_size) ! is_number "$value" || aof_size=$((aof_size + value)) ;;
		# Redis 7 counts its first base file only after a restart. Earlier versions have one file, and no manifest.
		aof_base_size) [ ! -e "$manifest" ] || ! is_number "$value" || aof_size=$((aof_size - value)) ;;
		aof_rewrite_in_progress | aof_rewrite_scheduled) [ "$value" = 0 ] || is_aof_current='' ;;
		rdb_last_bgsave_status) [ "$value" = ok ] || cannot_save=1 ;;
		aof_last_write_status) [ "$value" = ok ] || cannot_save=1 has_aof_error=1 ;;
		aof_last_bgrewrite_status) [ "$value" = ok ] || has_rewrite_error=1 ;;
		db*) ! { is_number "${field#db}" && read_number keys "$value"; } || keys=$((keys + number)) ;;
		esac
	done <<END
$reply
END
	[ -z "$has_aof_error" ] || true >"$runtime/aof-damaged"
	[ -n "$role" ]
}

# replica_offset NODE: sets `acknowledged` to the offset that a replica has confirmed, and `ack_age_s`. Fails unless it is streaming.
replica_offset() {
	acknowledged=''
	# The last connection is the newest.
	for replica in $replicas; do
		read_field ip "$replica" && [ "$item" = "$1" ] && read_field port "$replica" && [ "$item" = "$port" ] &&
			read_field state "$replica" && [ "$item" = online ] &&
			read_number lag "$replica" && ack_age_s=$number && read_number offset "$replica" && acknowledged=$number
	done
	[ -n "$acknowledged" ]
}

# A replica of a port on which nothing can listen is read-only, and keeps its data.
detach() {
	order REPLICAOF 127.0.0.1 0
}

as_user() {
	[ "$(id -un)" = "$user" ] || set -- setpriv --reuid="$user" --regid="$(id -g "$user")" --init-groups "$@"
	"$@"
}

# Whether a packaged unit would create this directory at each start. Redis's user can edit the configuration, so root creates no other.
is_runtime_directory() {
	case ${1#/var} in
	/run/*/*) return 1 ;;
	/run/redis | /run/redis-* | /run/valkey | /run/valkey-*) ;;
	*) return 1 ;;
	esac
}

# launch NODE: starts the server as a detached replica, which the primary will know by its node's name.
launch() {
	set -- "$server_program" "$config" --daemonize no --supervised no --pidfile '' --replicaof 127.0.0.1 0 \
		--replica-read-only yes --replica-announce-ip "$1" --replica-announce-port "$port" --repl-backlog-ttl 0
	# With appendonly, Redis ignores its snapshot and starts empty, even if there is no append-only file yet.
	if [ -n "$wants_aof" ] && [ -s "$data/$snapshot_file" ] && [ ! -e "$manifest" ] && [ ! -e "$data/$aof_file" ]; then
		: >"$runtime/without-aof"
		set -- "$@" --appendonly no
	fi
	! is_runtime_directory "${unixsocket%/*}" || [ -d "${unixsocket%/*}" ] || install -d -o "$user" "${unixsocket%/*}" || return
	[ "$(id -un)" = "$user" ] || set -- setpriv --reuid="$user" --regid="$(id -g "$user")" --init-groups "$@"
	# shellcheck disable=SC3045 # dash, bash and BusyBox have these options
	(umask 007 && ulimit -n "$(ulimit -Hn)" && cd / && unset OCF_RESKEY_password && start_background "$pidfile" "$runtime/output" "$@")
}

# Whether the append-only file has all the data.
is_aof_complete() {
	[ -n "$has_aof" ] && [ -n "$is_aof_current" ] && [ -z "$has_aof_error$loading" ] && [ ! -e "$runtime/aof-damaged" ]
}

# repair_aof PAUSE_MS: when Redis resumes writing after an error, it can leave a hole in the append-only file, which then cannot be
# loaded. This rewrites the file from memory, and fails until that is complete. The mark has the time at which the rewrite began.
repair_aof() {
	[ -e "$runtime/aof-damaged" ] || return 0
	[ -n "$has_aof" ] || { rm -f "$runtime/aof-damaged"; return; }
	[ -n "$is_aof_current" ] && [ -z "$has_aof_error$loading" ] || return 1
	read_clock
	if read -r rewritten_ms <"$runtime/aof-damaged"; then
		[ -n "$has_rewrite_error" ] || { rm -f "$runtime/aof-damaged"; return; }
		[ $((now_ms - rewritten_ms)) -ge "$1" ] || return 1
	fi
	query BGREWRITEAOF && case $reply in Background*) echo "$now_ms" >"$runtime/aof-damaged" ;; esac
	return 1
}

# Writes the first append-only file, once the snapshot is loaded. The parameter `appendonly` changes the configuration file only
# when that file is complete, because the next start would otherwise load a partial or an old one.
resume_aof() {
	[ -z "$loading" ] || return 0
	if [ -e "$runtime/without-aof" ]; then
		order CONFIG SET appendonly yes && rm "$runtime/without-aof"
	elif [ -n "$wants_aof" ] || ! is_true "${OCF_RESKEY_appendonly:-}"; then
		return 0
	elif [ -z "$has_aof" ]; then
		order CONFIG SET appendonly yes
	elif is_aof_complete; then
		# shellcheck disable=SC2016 # the inner shell expands its arguments
		as_user sh -c 'printf "\nappendonly yes\n" >>"$1" && sync -d "$1"' sh "$config" && wants_aof=yes
	fi
}

# logged PATTERN: prints the most recent warning in the log that matches, without its timestamp.
logged() {
	tail -n 40 "$logfile" 2>/dev/null | sed -n 's/^[0-9]*:[A-Z] .\{24\} # //p' | grep -E "$1" | tail -n 1 | cut -c 1-160 | grep .
}

# Prints why the server has exited. Redis quotes an invalid line of its configuration, which may contain a password.
exit_cause() {
	if grep -qs 'FATAL CONFIG FILE ERROR' "$runtime/output"; then
		last_line "$runtime/output"
		echo "invalid configuration in $config: $last"
	else
		full_disk "$data" || logged 'Could not|Fatal|Failed|Bad file|Unrecoverable|Can.t' || echo "Redis has exited; see $logfile"
	fi
}

# wait_for_exit MILLISECONDS
wait_for_exit() {
	read_clock
	exit_deadline=$((now_ms + $1))
	while is_alive "$pidfile"; do
		read_clock
		[ $now_ms -lt $exit_deadline ] || return 1
		sleep 0.05
	done
}

kill_server() {
	! is_alive "$pidfile" || kill -KILL "$pid" "-$pid" 2>/dev/null
	wait_for_exit 10000
}
