# shellcheck shell=sh
# Finds the files that the catalogs refer to, but that this node lacks. PostgreSQL notices them only when a query needs them.

# The checks open every database, so they run at this interval, and take at most a tenth of the time.
inventory_interval_s=30
# A longer list of lost files ends with "...".
lost_files_max=20

# sql_everywhere STATEMENT: prints the distinct rows from all databases. It skips those that refuse the connection.
sql_everywhere() {
	databases=$(sql_if_full 10 'SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datconnlimit <> -2') || return
	rows=$(printf '%s\n' "$databases" | while IFS= read -r database; do
		sql 60 "$1" "dbname=$(quoted "$database")" || { [ $? = 2 ] && { sql 60 "$1" "dbname=$(quoted "$database") replication=database" || [ $? = 2 ]; }; } || exit
	done) && echo "$rows" | sort -u
}

lost_table_files() {
	sql_everywhere "SELECT path FROM pg_class, pg_relation_filepath(oid) AS path
		WHERE relpersistence = 'p' AND path IS NOT NULL AND (pg_stat_file(path, true)).size IS NULL"
}

# A database without its directory refuses connections, so its PG_VERSION file stands for its tables.
# shellcheck disable=SC2086 # one argument for each path
lost_files() {
	cataloged=$(cataloged_databases) && missing_files $cataloged && lost_table_files
}

# The libraries of C functions, which extensions consist of, and those that the settings load.
missing_libraries() {
	sql_everywhere "WITH wanted (library) AS (SELECT probin FROM pg_proc WHERE prolang = 13 UNION
			SELECT btrim(unnest(string_to_array(setting, ',')), ' \"') FROM (SELECT DISTINCT ON (lower(name)) setting FROM pg_file_settings
				WHERE lower(name) IN ('shared_preload_libraries', 'session_preload_libraries', 'archive_library')
				ORDER BY lower(name), seqno DESC) AS configured)
		SELECT regexp_replace(library, '^[\$]libdir/', '') FROM wanted WHERE library <> '' AND NOT EXISTS (SELECT FROM pg_config,
			unnest(CASE WHEN library LIKE '%/%' THEN ARRAY[library] ELSE
				string_to_array(replace(current_setting('dynamic_library_path') || ':', ':', '/' || library || ':'), ':') END) AS path,
			unnest(ARRAY['', '.so']) AS suffix
			WHERE name = 'PKGLIBDIR' AND path <> '' AND (pg_stat_file(replace(path, '\$libdir', setting) || suffix, true)).size IS NOT NULL)"
}

# The other node is neither rewound nor copied while this is "checking", or names a file that it still has.
report_lost_files() {
	lost=$(lost_files) || return
	lost=$(echo "$lost" | sed "$((lost_files_max + 1)) { s/.*/.../; q; }" | xargs)
	if [ -n "$lost" ]; then set_flag files-lost; else clear_flag files-lost; fi
	publish lost-files "$lost"
}

report_inventory() {
	read_clock
	! read -r due_ms 2>/dev/null <"$run_dir/inventory-due" || [ "$now_ms" -ge "$due_ms" ] || return 0
	inventory_began_ms=$now_ms
	if ! is_standby; then
		report_lost_files
	else
		publish lost-files ''
		! read_statuses || { track_table_files; adopt_admission; }
	fi
	libraries=$(missing_libraries) && publish missing-libraries "$(echo "$libraries" | paste -sd ' ')"
	read_clock
	# The other node may be waiting for an operator to restore or drop the lost tables.
	! has_flag files-lost || inventory_interval_s=0
	echo $((now_ms + inventory_interval_s * 1000 + 9 * (now_ms - inventory_began_ms))) >"$run_dir/inventory-due"
}

# Call it before the other node can see this one as the primary.
begin_inventory() {
	stop_jobs report && clear_flag inventory-due files-lost && publish lost-files checking
}

# Sets `loss` if the primary has lost a file of a table or an index that this node still has. Returns 2 if it has not checked yet.
has_primary_lost_files() {
	paths=$(attribute "$peer" reboot "$name-lost-files") && [ "$paths" != checking ] || return 2
	for path in $paths; do
		[ "$path" = ... ] || [ -s "$data/$path" ] || continue
		loss="$peer has lost files of tables or indexes that $self may still have, such as ${paths%% *}"
		return 0
	done
	return 1
}
