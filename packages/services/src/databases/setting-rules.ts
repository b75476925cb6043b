/** For each kind of database, the names of its settings, and those that the cluster depends on. */

interface Reservation {
  /** Matches the canonical name. */
  readonly name: RegExp;
  /** The values that are harmless. */
  readonly unless?: RegExp;
  readonly reason: string;
}

export interface SettingRules {
  readonly names: RegExp;
  /** Equal for all spellings of a setting. */
  readonly canonical: (name: string) => string;
  readonly reserved: readonly Reservation[];
}

const reasons = {
  durability: 'a crash or a failover could lose acknowledged writes',
  replication: 'the cluster manages replication and the roles of the servers',
  layout: "the cluster relies on it to find the server and its data; it belongs in the server's own configuration file",
  access: 'the other nodes or the resource agent could no longer connect',
} as const;

/** `names` are patterns, separated by white space. */
const reserve = (reason: keyof typeof reasons, names: string, unless?: RegExp): Reservation => ({
  name: new RegExp(`^(?:${names.trim().split(/\s+/u).join('|')})$`, 'u'),
  reason: reasons[reason],
  ...(unless && { unless }),
});

export const postgresqlSettings: SettingRules = {
  names: /^[a-z_]\w*(?:\.[a-z_]\w*)*$/iu,
  canonical: (name) => name.toLowerCase(),
  reserved: [
    reserve('durability', 'fsync full_page_writes data_sync_retry zero_damaged_pages ignore_invalid_pages'),
    reserve('durability', 'synchronous_commit', /^(?:on|remote_apply)$/iu),
    reserve('replication', 'wal_level', /^(?:replica|logical)$/iu),
    reserve('replication', 'max_wal_senders max_replication_slots', /^[1-9]\d+$/u),
    reserve(
      'replication',
      `synchronous_standby_names primary_.* promote_trigger_file recovery_target.* recovery_min_apply_delay restore_command
      hot_standby wal_log_hints wal_receiver_status_interval wal_retrieve_retry_interval restart_after_crash update_process_title
      default_transaction_read_only`,
    ),
    reserve('layout', 'port data_directory (?:config|hba|ident|external_pid)_file unix_socket_.* include.*'),
    reserve('access', 'listen_addresses ssl ssl_(?:cert|key|ca|crl)_(?:file|dir)'),
  ],
};

export const mariadbSettings: SettingRules = {
  // The prefixes would hide a reserved or a misspelled name.
  names: /^(?!(?:loose|maximum|autoset|enable|disable)[_-])[a-z][a-z\d_-]*$/u,
  canonical: (name) => name.replaceAll('-', '_').replace(/^skip_/u, ''),
  reserved: [
    reserve(
      'durability',
      `sync_binlog sync_relay_log.* innodb_flush_log_at_trx_commit innodb_doublewrite innodb_force_recovery innodb_fast_shutdown
      debug_no_sync binlog_(?:do|ignore)_db replicate_(?:wild_)?(?:do|ignore|rewrite)_.* slave_skip_errors slave_exec_mode`,
    ),
    reserve('durability', 'default_storage_engine', /^innodb$/iu),
    reserve(
      'replication',
      `log_bin log_bin_index log_basename log_slave_updates binlog_format gtid_.* server_id read_only (?:innodb|transaction|tx)_read_only
      relay_log.* max_relay_log_size rpl_semi_sync_.* slave_start master_info_file init_slave init_file event_scheduler wsrep.* innodb`,
    ),
    reserve(
      'layout',
      `user port socket pid_file datadir basedir chroot log_error ignore_db_dirs lower_case_table_names innodb_page_size
      innodb_data_(?:home_dir|file_path) innodb_log_group_home_dir innodb_undo_directory aria_log_dir_path help version bootstrap`,
    ),
    reserve('access', 'bind_address networking grant_tables ssl ssl_(?:cert|key|ca|capath|crl|crlpath)'),
  ],
};

export const redisSettings: SettingRules = {
  names: /^(?:[a-z][a-z\d_-]*|user\.[\w.-]+)$/u,
  canonical: (name) =>
    name.startsWith('user.') ? name : name.replace('slave', 'replica').replace(/^primary/u, 'master'),
  reserved: [
    reserve('durability', 'appendonly'),
    reserve(
      'replication',
      `replicaof master.* min-replicas-.* replica-(?:read-only|announce.*|ignore-.*|serve-stale-data) repl-(?:backlog-ttl|ping-replica-period|diskless-load)
      cluster-.* sentinel`,
    ),
    reserve(
      'layout',
      'port dir dbfilename append(?:filename|dirname) unixsocket.* pidfile logfile daemonize supervised include loadmodule aclfile',
    ),
    reserve(
      'access',
      String.raw`bind protected-mode rename-command user user\.(?:default|systole|systole-agent) tls-(?:port|replication|.*-file|ca-cert-dir)`,
    ),
    reserve('access', 'requirepass', /./u),
  ],
};
