# shellcheck shell=sh disable=SC2034,SC1090,SC1091 # the variables are shared, and the sourced files are a test's state
# Stand-ins for PostgreSQL, the cluster and the system, as shell functions. The working directory is the root of the machine.
#
# The file `state` and each pg_control contain shell assignments, of which the last one wins. A WAL file has a binary header, and then
# one line for each record: POSITION KIND. Time passes only in `sleep` and in a query that times out.

store() {
	printf '%s\n' "$@" >>state
	. ./state
}

# called COMMAND...: logs the call, and fails if the test has asked for that.
called() {
	. ./state
	printf '%s\n' "$*" >>calls
	# shellcheck disable=SC2254 # the variable is a pattern
	case $* in $failing) echo "$1: error: $failure" >&2 && return 1 ;; esac
}

unsupported() {
	printf '%s\n' "$*" >>unsupported
	return 99
}

sleep() {
	read -r clock _ <proc/uptime
	case $1 in *.*) step=1 ;; *) step=$1 ;; esac
	echo "$((${clock%.*} + step * tick)).00 0" >proc/uptime
	. ./state
	[ ! -d proc/100 ] || [ -z "$exits_at" ] || [ "${clock%.*}" -lt "$exits_at" ] || exit_server
}

getent() { echo "postgres:x:$USER_ID:$GROUP_ID::$PWD:/bin/sh"; }
setsid() { called job "$2"; }
sync() { called sync "$@"; }
install() { for target; do :; done && mkdir -p "$target"; }
date() { echo 2025-06-01; }
stat() { case $2 in %d) echo 1 ;; *) command stat "$@" ;; esac; }
mountpoint() { . ./state && case " $mounts " in *" ${2#"$PWD/"} "*) ;; *) return 1 ;; esac; }
df() { called df "$@" && printf 'header\ndisk 9000000 8000000 %s 50%% /\n' "$free"; }

findmnt() {
	. ./state
	[ "$1" != --fstab ] || { echo "${fstab:+$PWD/$fstab}" | grep .; return; }
	if mountpoint -q "$4"; then echo "$4"; else echo /; fi
}

# Skips the options of setpriv, env and timeout.
setpriv() {
	shift 12
	[ "$1" != timeout ] || { seconds=$7 && shift 7; }
	program=${1##*/}
	shift
	case $program in
	psql) psql "$7" "$9" ;;
	pg_* | postgres) called "$program" "$@" && "$program" "$@" ;;
	find | tee | tail | sh) "$program" "$@" ;;
	*) called "$program" "$@" && "$program" "$@" ;;
	esac
}

crm_attribute() {
	if [ "$7" = -G ]; then
		. ./state
		[ "$cluster" != silent ] || return
		[ "$2" != "$removed_node" ] || return 105
		read -r stored 2>/dev/null <"attributes/$2.$6" || stored=none
		echo "$stored"
	elif [ "$7" = -D ]; then
		called unset "$2" "$6" && echo none >"attributes/$2.$6"
	else
		called set "$2" "$6" "$8" && echo "$8" >"attributes/$2.$6"
	fi
}

attrd_updater() {
	[ "$3" = -N ] || set -- "$1" "$2" -N n1 "$3" "${4:-}"
	if [ "$5" = -U ]; then crm_attribute -N "$4" -l reboot -n "$2" -v "$6"; else crm_attribute -N "$4" -l reboot -n "$2" -D; fi
}

crm_node() { . ./state && echo "$members"; }

# The statuses are files like the attributes.
systole_copies() {
	. ./state
	[ "$cluster" != silent ] || return
	case $1 in
	confirm) called confirm "$2" || return ;;
	set-status)
		case $(crm_attribute -N "$3" -l forever -n "$2-data-status" -G) in "$4" | "$5") ;; *) return 103 ;; esac
		crm_attribute -N "$3" -l forever -n "$2-data-status" -v "$5" || return
		;;
	esac
	for one in n1 n2 n3; do
		[ "$one" != "$removed_node" ] || continue
		read -r stored 2>/dev/null <"attributes/$one.$2-data-status" || stored=none
		printf '%s ' "$one=$stored"
	done
	if [ "$peer_unclean" = true ]; then printf '\nunbound n2\n'; else printf '\nunbound\n'; fi
}

corosync_quorumtool() { echo 'Flags: 2Node Quorate'; }

# add_process PID TITLE
add_process() {
	mkdir -p "proc/$1" && ln -sfn "$data" "proc/$1/cwd"
	echo postgres >"proc/$1/comm"
	echo "$2" >"proc/$1/cmdline"
	echo "$1 (postgres) S 1 1 1 0 0 0 0 0 0 0 0 0 0 0" >"proc/$1/stat"
	echo 'voluntary_ctxt_switches: 1' >"proc/$1/status"
}

write_pid_file() {
	printf '%s\n' 100 "$data" 0 5432 socket '' '' "$1" >"$data/postmaster.pid"
}

exit_server() {
	[ -e "$data/standby.signal" ] || echo "cluster_state='shut down'" >>"$data/global/pg_control"
	rm -rf proc/1?? "$data/postmaster.pid"
}

kill() {
	called kill "$@" || return
	case $* in
	'-INT 100') if [ -z "$exits_at" ] && [ ! -d proc/102 ]; then exit_server; else write_pid_file stopping; fi ;;
	'-TERM 102') exit_server ;;
	'-QUIT 100' | '-KILL 100'*) rm -rf proc/1?? ;;
	esac
}

pg_ctl() {
	case $1 in
	start)
		[ -z "$start_error" ] || { echo "FATAL:  $start_error" >>log && return 1; }
		add_process 100 postgres && write_pid_file ready
		;;
	promote) rm "$data/standby.signal" ;;
	*) unsupported pg_ctl "$@" ;;
	esac
}

postgres() { [ "$1" != -V ] || echo 'postgres (PostgreSQL) 15.1'; }
pg_isready() { return "$readiness"; }
pg_verifybackup() { [ -e "$2/backup_manifest" ]; }

pg_controldata() (
	. "$1/global/pg_control" || exit
	echo "Catalog version number: 1
Database system identifier: $identifier
Database cluster state: $cluster_state
Latest checkpoint location: $last_checkpoint
Minimum recovery ending location: 0/0
Bytes per WAL segment: 16777216"
	for setting in connections worker_processes wal_senders prepared_xacts locks_per_xact; do echo "max_$setting setting: 10"; done
)

pg_waldump() (
	from=0 to=$endless kinds='*'
	for option; do
		case $option in
		--start=*) from=$(position "${option#*=}") ;;
		--end=*) to=$(position "${option#*=}") ;;
		Transaction) kinds=COMMIT ;;
		-q) kinds=none ;;
		esac
	done
	[ -e "$option" ] || exit
	# shellcheck disable=SC2254 # the variable is a pattern
	sed 1d "$option" | while read -r at kind; do
		[ $((0x${at#*/})) -lt "$from" ] || [ $((0x${at#*/} + 34)) -gt "$to" ] ||
			case $kind in $kinds) echo "rmgr: Any         len (rec/tot):     34/    34, tx:        735, lsn: $at, prev 0/0, desc: $kind" ;; esac
	done
)

# Like the real one, it deletes every file that the primary lacks.
pg_rewind() {
	case $* in *--dry-run) return 0 ;; esac
	find "$3/" -type f ! -name '0000*' -delete && cp -R primary/global primary/base primary/PG_VERSION "$3"
}

pg_basebackup() {
	[ "$4" = -D ] || return 0
	cp -R primary "$5" && mv "$5/pg_wal" "${8#*=}" && ln -s "${8#*=}" "$5/pg_wal" && touch "$5/backup_manifest"
}

query_the_primary() {
	case $1 in
	IDENTIFY_SYSTEM) echo "1 $source_timeline $source_end -" ;;
	TIMELINE_HISTORY*) echo "00000002.history 1 $source_fork reason" ;;
	*pg_control_checkpoint*) echo "$source_timeline" ;;
	*pg_database_size*) echo "$source_kib" ;;
	*pg_tablespace*) ;;
	*) unsupported psql "$1" ;;
	esac
}

# psql CONNECTION STATEMENT
psql() {
	. ./state
	case $1 in *host=vip*) called psql primary "${2%%[!A-Z_]*}" && query_the_primary "$2"; return ;; esac
	[ -d proc/100 ] || return 2
	case $refusal,$1 in
	,* | *Verbindungen*,*replication=database) ;;
	timeout*)
		[ "$refusal" = timeout-frozen ] || echo 'voluntary_ctxt_switches: 1' >>proc/100/status
		sleep "$seconds"
		return 124
		;;
	*) echo "psql: error: connection failed: $refusal" >&2 && return 2 ;;
	esac
	case $2 in
	*config_file*)
		names=$(sed -n "s/^synchronous_standby_names = '\(.*\)'/\1/p" "$settings")
		echo "t ${names:--} 0/1000400 f $slots f $(echo "n2 $stream t" | tr ' ' ,) $(echo "n3 $third_stream t" | tr ' ' ,)"
		;;
	*is_full*) echo t ;;
	*pg_last_xact_replay_timestamp*) echo '2025-06-01 00:00:00+00 (WAL position 0/1000400)' ;;
	*pg_last_wal_receive_lsn*) echo "$replay f f $sent_here" ;;
	*RecoveryRetrieveRetryInterval*) echo "$wal_end_here" ;;
	*string_agg\(current_setting*) echo 10:10 10:10 10:10 10:10 10:10 ;;
	'SELECT pg_is_in_recovery()') echo f ;;
	*pg_hba_file_rules*) echo t ;;
	*dattablespace*) for oid in $database_oids; do echo "base/$oid/PG_VERSION"; done ;;
	'SELECT datname'*) echo app ;;
	*pg_relation_filepath*) called psql lost-files && echo "$lost_here" ;;
	*_replication_slot\(*) called psql slots "$(echo "$2" | grep -o '{.*}')" ;;
	*) called psql local "${2%%[!A-Z]*}" ;;
	esac
}
