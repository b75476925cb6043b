# shellcheck shell=sh
# Detects a standby that has lost the directory of a database, or the file of a table. Such a server keeps streaming, and PostgreSQL would promote it.
#
# A directory is lost if it has disappeared from this node, and the catalog still lists it. One that this node never had does not count,
# because the primary lacks it too. Directories are identified by their PG_VERSION file, because replay re-creates them without it.

# The PG_VERSION files that were last seen, relative to the data directory, on one line.
database_record=$disk_dir/databases
# A symbolic link to the lost directory. It stays if the directory returns, because replay may have continued without it.
loss_record=$disk_dir/lost-database
# A symbolic link to a lost file of a table or an index. It stays too, because replay re-creates such a file without its contents.
file_loss_record=$disk_dir/lost-file
# Lower numbers are reserved for the objects that initdb creates.
first_user_oid=16384

# DROP DATABASE deletes the row, which sets xmax, and then the directory, before it commits.
database_query="SELECT CASE dattablespace WHEN 1663 THEN 'base' ELSE 'pg_tblspc/' || dattablespace || '/PG_' ||
		current_setting('server_version_num')::int / 10000 || '_' || (pg_control_system()).catalog_version_no END || '/' || oid || '/PG_VERSION'
	FROM pg_database WHERE xmax = 0 AND datconnlimit <> -2"

# Prints the PG_VERSION file of each database in the catalog. The directory of "postgres" may be the one that is lost.
cataloged_databases() {
	sql_if_full 3 "$database_query" || sql 3 "$database_query" dbname=template1 2>/dev/null
}

# missing_files PATH...: prints those that the data directory lacks.
missing_files() {
	for path; do [ -e "$data/$path" ] || echo "$path"; done
}

# Updates the record, unless a directory is lost or the catalog cannot be read yet. Sets `lost_database`, which is empty if none is lost.
# shellcheck disable=SC2086 # one argument for each path
track_databases() {
	lost_database='' present_databases=''
	for path in "$data"/base/*/PG_VERSION "$data"/pg_tblspc/*/PG_*/*/PG_VERSION; do
		[ ! -e "$path" ] || present_databases="${present_databases:+$present_databases }${path#"$data"/}"
	done
	read -r known_databases 2>/dev/null <"$database_record" || known_databases=''
	[ "$present_databases" != "$known_databases" ] || return 0
	# The files are checked before and after the catalog is read, because a database may be dropped or created meanwhile.
	vanished=$(missing_files $known_databases)
	if [ -z "$vanished" ]; then
		:
	elif cataloged=$(cataloged_databases); then
		lost_database=$(missing_files $vanished | grep -xF -m 1 "$cataloged" | sed 's,/PG_VERSION$,,')
	else
		case $known_databases,$present_databases in *,base/*) ;; base/*) lost_database=base ;; esac
		return 0
	fi
	[ -n "$lost_database" ] ||
		{ make_disk_dir && echo "$present_databases" >"$database_record.$action" && mv "$database_record.$action" "$database_record"; }
}

# Accepts the databases that the present data has.
forget_databases() {
	rm -f "$database_record" "$loss_record" "$file_loss_record" && sync -d "$disk_dir" || return
	track_databases || log "cannot write $database_record"
}

# The last primary may have the only current data, and the other statuses are an operator's decisions. A lost data directory or
# tablespace location is handled in directories.sh.
is_subject_to_database_check() {
	case $own_status in 'STREAMING|SYNC' | DISCONNECT) ;; *) return 1 ;; esac
	has_database && [ -z "$storage_problem" ]
}

# Whether this standby is known to have lost a database. Sets `damage` for the operator.
has_lost_database() {
	[ -L "$loss_record" ] && is_subject_to_database_check && damage="it has lost the database files in $(readlink "$loss_record")"
}

# Whether this standby is known to have lost the file of a table or an index. Sets `damage` for the operator.
has_lost_file() {
	[ -L "$file_loss_record" ] && is_subject_to_database_check &&
		damage="it has lost the file $(readlink "$file_loss_record") of a table or an index"
}

# Records a file that this standby lacks, unless the primary lacks it too. It runs in the background, after read_statuses.
track_table_files() {
	is_subject_to_database_check && [ "$peer_status" = LATEST ] && lost=$(lost_table_files) || return 0
	[ -n "$lost" ] || [ -L "$file_loss_record" ] || return 0
	shared=$(attribute "$peer" reboot "$name-lost-files") || return
	case $shared in checking | *...) return 0 ;; esac
	if recorded=$(readlink "$file_loss_record"); then
		is_listed "${recorded#"$data"/}" "$shared" && rm "$file_loss_record" || return 0
	fi
	# The first query may have begun before a table was dropped. A rewind or a swap may have begun too.
	lost=$(lost_table_files | grep -xF "$lost" | grep -vxF -m 1 "$(echo "$shared" | tr ' ' '\n')") && [ -n "$lost" ] && has_database || return 0
	ln -sfn "$data/$lost" "$file_loss_record" && sync -d "$disk_dir"
	note "this standby has lost the file $data/$lost"
}

# Whether any remaining database has a table that initdb did not create.
has_user_tables() {
	for path in "$data"/base/*/[1-9]????* "$data"/pg_tblspc/*/PG_*/*/[1-9]????*; do
		is_number "${path##*/}" || continue
		[ "${path##*/}" -ge $first_user_oid ] || continue
		# Only a database's default tablespace has that file.
		holder=${path%/*}
		[ ! -e "$holder/PG_VERSION" ] && [ ! -e "$data/base/${holder##*/}/PG_VERSION" ] || return 0
	done
	return 1
}

# Whether a promotion would do more harm than good: this standby has nothing left to serve, or it would serve a database whose
# directory was absent during replay. With any other loss, it remains the last resort for the other databases.
is_damaged() {
	has_lost_database && { [ -e "$loss_record/PG_VERSION" ] || ! has_user_tables; }
}

# Prints the loss and its remedy.
database_loss() {
	{ has_lost_database || has_lost_file; } && echo "$damage; check its disk, then run \"systole service rejoin $service $self\""
}

# Records a new loss. Fails if this standby is damaged. It then stops streaming, so the primary excludes it and continues alone.
check_databases() {
	if ! has_lost_database; then
		# A rewind or a swap may begin during the check.
		is_subject_to_database_check && track_databases && [ -n "$lost_database" ] && has_database || return 0
		ln -sfn "$data/$lost_database" "$loss_record" && sync -d "$disk_dir"
		note "this standby has lost the database files in $data/$lost_database"
		report_replication broken '' "$(database_loss)"
	fi
	is_damaged || return 0
	detach
	return 1
}
