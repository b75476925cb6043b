# shellcheck shell=sh
# The background job that publishes what an administrator or the other nodes should know, as the node attributes PRIMITIVE-NAME.
#   pending-restart  The settings that change at the next restart, and server_version if the program has been replaced.
#   settings         NAME=VALUE for the configured settings that should be equal on both nodes.
#   file-settings    NAME=VALUE for the other settings in its files, with a "+" before those that should be equal on both nodes.
#   unsafe-settings  NAME=VALUE for the settings with which a failover can lose acknowledged transactions, with @DATABASE for those of
#                    ALTER DATABASE, and only @ for ALTER ROLE ALL.
#   logical-slots    Their names. They do not survive a failover.
#   archive-failing  A description of the WAL that is waiting.
#   kept             BYTES:PATH[:PATH...] for the directories with kept data.
#   low-space        KIB:PATH for a directory of a standby that has less free space than that.
#   missing-libraries  Their names.
#   lost-files         The files of tables and indexes that the primary lacks, or "checking".
#   admits-clients     "yes" if pg_hba.conf admits clients from the network.
#   checkpoint-failed  "yes" from the primary, if the checkpoint that admits a synchronous standby has failed.
#   aborted-shutdown   ACTION TIME, from a stop or a demotion of the primary.

report_interval_s=5
# A file that has waited this long shows an archive that hangs, or fails in a way that the server does not count.
archive_delay_s=120

request_report() {
	is_probe || ! is_unchanged report-due '' $report_interval_s || { clear_flag report-due && start_job report; }
}

# publish NAME VALUE: an empty value withdraws the attribute.
publish() {
	if [ -n "$2" ]; then
		set_flag "published-$1" && attrd_updater -n "$name-$1" -U "$2"
	elif has_flag "published-$1"; then
		withdraw_attribute "$1" && clear_flag "published-$1"
	fi
}

# Kept data is still there.
withdraw_report() {
	for attribute_name in pending-restart settings file-settings unsafe-settings logical-slots archive-failing low-space \
		missing-libraries lost-files admits-clients checkpoint-failed data-end; do publish $attribute_name ''; done
}

# Reading pg_file_settings updates pending_restart in this session, so changes count before a reload too.
# A standby that the agent has given a higher limit than configured would get it again.
pending_restart() {
	sql 10 "DO 'BEGIN PERFORM FROM pg_file_settings; END'; SELECT name FROM pg_settings
		WHERE CASE WHEN position(' ' || name || '=' IN ' $1') = 0 THEN pending_restart AND name NOT LIKE 'recovery_target%'
			WHEN vartype = 'integer' AND pg_is_in_recovery() THEN substring(' $1' FROM ' ' || name || '=(\\w+)')::int > setting::int
			ELSE substring(' $1' FROM ' ' || name || '=(\\w+)') <> setting END ORDER BY name" || return
	case $(readlink "/proc/$postmaster/exe" || as_owner readlink "/proc/$postmaster/exe") in *' (deleted)') echo server_version ;; esac
}

# Commands may contain passwords, so any value that is not a single word is replaced by a short digest.
file_settings() {
	sql 10 "SELECT DISTINCT ON (lower(name)) CASE WHEN sourcefile LIKE '%/postgresql.auto.conf' OR name ~* '^archive_|_preload_libraries\$'
		THEN '+' ELSE '' END || lower(name) || '=' || CASE WHEN setting ~ '^[\w.-]{0,20}\$' AND name NOT LIKE '%.%' THEN setting
			ELSE '#' || left(encode(sha256(convert_to(setting, 'UTF8')), 'hex'), 4) END
		FROM pg_file_settings WHERE sourcefile <> '$settings' AND lower(name) <> ALL (string_to_array('$limit_names wal_level', ' '))
			AND name !~* '^(recovery_|primary_|restore_command|listen_addresses|cluster_name|port\$|data_directory)|_file\$'
		ORDER BY lower(name), seqno DESC"
}

# The file `configured` has a digest of the server's files, and then the values, which are read again only if that changes.
# shellcheck disable=SC2046,SC2086 # one argument for each name and value
report_settings() {
	digest=$(sql 10 "SELECT md5(string_agg(concat(name, '=', setting), ' ' ORDER BY seqno)) FROM pg_file_settings") || return
	if ! read -r previous_digest 2>/dev/null <"$run_dir/configured" || [ "$previous_digest" != "$digest" ]; then
		# The monitor reports files that have an error.
		{ echo "$digest" && configured_values $limit_names wal_level; } >"$run_dir/configured.new" || return
		mv "$run_dir/configured.new" "$run_dir/configured"
	fi
	set -- $(sed 1d "$run_dir/configured")
	[ $# = 6 ] || return
	configured=$(for setting in $limit_names wal_level; do echo "$setting=$1" && shift; done | LC_ALL=C sort | xargs)
	publish settings "$configured"
	others=$(file_settings) && publish file-settings "$(echo "${others:-none}" | paste -sd ' ')"
	unsafe=$(sql 10 "SELECT lower(name || '=' || setting) FROM pg_file_settings WHERE applied
		AND lower(name) IN ('synchronous_commit', 'fsync') AND lower(setting) IN ('local', 'off', 'false', 'no', '0')
		UNION SELECT lower(setting) || '@' || regexp_replace(coalesce(datname, ''), '\s', '_', 'g')
		FROM pg_db_role_setting s CROSS JOIN unnest(setconfig) AS setting
			LEFT JOIN pg_database d ON d.oid = setdatabase
		WHERE setrole = 0 AND NOT pg_is_in_recovery() AND setting ~* '^synchronous_commit=(local|off|false|no|0)\$' ORDER BY 1") &&
		publish unsafe-settings "$(echo "$unsafe" | xargs)"
	pending=$(pending_restart "$configured") && publish pending-restart "$(echo "$pending" | xargs)"
}

report_archive() {
	archive_spool
	waiting=$spooled
	[ -z "$waiting" ] || has_flag archive-failed || [ -z "$(configured_values archive_command)" ] || waiting=''
	if is_running && ! is_standby; then
		waiting="$waiting $(sql 10 "SELECT replace(name, '.ready', '') FROM pg_ls_archive_statusdir()
			WHERE name LIKE '%.ready' AND current_setting('archive_mode') <> 'off' AND (
				(SELECT last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_stat_archiver) OR
				(SELECT min(modification) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') < now() - interval '$archive_delay_s s')
			ORDER BY name")" || return
	fi
	# shellcheck disable=SC2086 # one argument for each file
	set -- $waiting
	case $# in
	0) publish archive-failing '' ;;
	1) publish archive-failing "the WAL file $1 is waiting" ;;
	*) publish archive-failing "$# WAL files are waiting, the oldest is $1" ;;
	esac
}

# The size is measured again only if the directories have changed.
report_kept() {
	! is_marked replacing || return 0
	directories=$(kept_directories)
	[ -n "$directories" ] || { publish kept ''; return; }
	contents=$(echo "$directories" | xargs -d '\n' -I {} find {} -maxdepth 2 | cksum | tr ' ' -)
	if ! read -r measured kept_kib 2>/dev/null <"$run_dir/kept-size" || [ "$measured" != "$contents" ]; then
		kept_kib=$(echo "$directories" | size_kib)
		echo "$contents $kept_kib" >"$run_dir/kept-size"
	fi
	publish kept "$((kept_kib * 1024)):$(echo "$directories" | paste -sd :)"
}

# A promotion needs space for new WAL, and the standby may have a smaller disk than the primary.
report_space() {
	scarce=''
	! is_standby || scarce=$(list_directories | while read -r _ directory; do
		[ ! -d "$directory" ] || [ "$(free_kib "$directory")" -ge "$reserve_kib" ] || { echo "$reserve_kib:${directory%/.}" && break; }
	done)
	publish low-space "$scarce"
}

agent_report() {
	enter_cgroup
	if ! has_flag offline && is_running; then
		remember_tablespaces
		stamp_directories
		report_admission
		report_inventory
		report_space
		report_settings
		review_certificate
		slots=$(sql 10 "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical' ORDER BY 1") &&
			publish logical-slots "$(echo "$slots" | xargs)"
	fi
	report_archive
	report_kept
}
