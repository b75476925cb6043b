/** Reports every directive that the translation did not read. */
import type { TakeoverLevel } from '../../finding.ts';
import type { Directive } from './syntax.ts';

/** The first row whose pattern matches the whole keyword applies. The text follows the keyword. */
const explanations: readonly (readonly [keywords: string, head: TakeoverLevel, text: string])[] = [
  ['authentication', 'known', 'is not needed: the cluster key authenticates and encrypts all cluster traffic'],
  [
    'advert_int|(vrrp_)?down_timer_adverts',
    'known',
    "is not needed: the cluster's heartbeats detect a failed node, by default within 0.35 s",
  ],
  [
    'use_vmac|use_vmac_addr|use_ipvlan',
    'lost',
    'is not supported: the address uses the MAC address of the parent interface, and is announced at each failover. Update firewall rules that name the virtual interface',
  ],
  [
    'vrrp_strict|strict_mode|no_accept',
    'different',
    'is not supported: no firewall rules are added, so the node accepts packets for the address',
  ],
  [
    'static_(ipaddress|routes|rules)',
    'lost',
    "is not imported; add these entries to the operating system's network configuration before you stop keepalived",
  ],
  ['bfd_instance|track_bfd|BFD_CHECK', 'lost', 'is not supported; use a script check that queries your routing daemon'],
  ['FILE_CHECK', 'lost', 'is not imported; "check file" in a ruleset is similar, but reads the number as the weight'],
  ['net_namespace(_ipvs)?|vrf', 'lost', 'is not supported: resources run in the network namespace of the daemon'],
  ['(vrrp_|lvs_)?notify_fifo(_script)?', 'lost', 'is not supported; use notify scripts or an alert'],
  ['(startup|shutdown)_script', 'lost', 'is not imported; run the script from a systemd unit'],
  [
    'notify_deleted|notify_master_rx_lower_pri|(vrrp_)?notify_priority_changes|omega|rs_init_notifies',
    'different',
    'is not supported: no script runs for this event',
  ],
  ['password', 'lost', 'is not supported; store the TLS key without a passphrase'],
  ['bind_if|bind_port|fwmark', 'lost', 'is not supported in a check; use bindto and a routing rule for that address'],
  [
    'regex_(options|stack|m(in|ax)_offset)|(min|max)_reply_length|fast_recovery|tls_compliant|sorry_server_inhibit',
    'different',
    'is not supported, and is ignored',
  ],
  ['nb_get_retry', 'known', 'is ignored outside HTTP_GET and SSL_GET, as in keepalived; the setting here is retry'],
  ['ha_suspend', 'different', 'is not supported: every director checks the real servers all the time'],
  [
    'lvs_sync_daemon_interface',
    'different',
    'is obsolete, and keepalived 2 ignores it; to synchronize connections, add ocf:systole:ipvs-sync',
  ],
  [
    'smtp_alert(_checker)?',
    'different',
    'is not supported for real servers; a failed server makes the resource degraded',
  ],
  [
    'notification_email(_from)?|smtp_server',
    'known',
    'is not imported, because no VRRP instance sends email (smtp_alert)',
  ],
  ['smtp_(helo_name|connect_timeout)|no_(email_faults|checker_emails)', 'known', 'has no equivalent in email alerts'],
  [
    'enable_(snmp\\w*|traps|dbus)|snmp_\\w+|dbus_\\w+',
    'different',
    'is not supported; use the Prometheus metrics, the HTTP API or an alert',
  ],
  [
    '(vrrp_)?(garp|gna)_\\w+|vrrp_min_garp',
    'known',
    'is ignored; the parameters arp_count, arp_interval and arp_refresh control announcements',
  ],
  [
    'interface_up_down_delays',
    'different',
    'is not supported: a node is eligible once its link has been up for a second',
  ],
  ['track_src_ip|unicast_fault_no_peer|init_file|lvs_flush\\w*', 'different', 'is not supported, and is ignored'],
  [
    'enable_script_security',
    'known',
    'has no equivalent: the permissions of scripts are not checked, so make sure that only root can modify them',
  ],
  [
    'vrrp_script|vrrp_track_(process|file)|track_file|virtual_server_group|track_group|SSL',
    'known',
    'is defined but not used, so it is not imported',
  ],
  [
    'script_user|vrrp_startup_delay|lvs_timeouts|default_interface|virtualhost|delay_loop|delay_before_retry|connect_timeout|retry|warmup|sorry_server_lvs_method',
    'known',
    'has no effect here',
  ],
  [
    'router_id|lvs_id|(vrrp_)?version|[mu]\\w*cast_(src_ip|dst_ip|ttl)|vrrp_mcast_group[46]|(vrrp_)?(check_unicast_src|skip_check_adv_addr|lower_prio_no_advert|higher_prio_send_advert)|' +
      'old_unicast_checksum|v3_checksum_as_v2|native_ipv6|accept|promote_secondaries|vmac_\\w+|kernel_rx_buf_size|log_unknown_vrids|vrrp_(iptables|ipsets|rx_bufs_\\w+)|nftables\\w*',
    'known',
    'is not needed, because Systole does not use VRRP',
  ],
  [
    'debug|instance|umask|use_pid_dir|child_wait_time|random_seed|dynamic_interfaces|namespace_with_ipsets|linkbeat_\\w+|include_check|reload_\\w+|data_use_instance|\\w*process_names?|' +
      '\\w+_(priority|no_swap|cpu_affinity|rlimit_rttime|rcv_bufs(_force)?|script_timeout)|min_auto_priority_delay|\\w*log_all_failures|tmp_config_directory|config_save_dir|fifo_write_\\w+',
    'known',
    'only concerns the keepalived process, and is not needed',
  ],
];

const patterns = explanations.map(([keywords, head, text]) => ({
  pattern: new RegExp(`^(?:${keywords})$`),
  head,
  text,
}));

/** Blocks that belong at the top level. Inside another block, they indicate a misplaced brace. */
const topLevel = new Set(['vrrp_instance', 'vrrp_sync_group', 'virtual_server', 'global_defs']);

/** Findings name only the keyword, because its arguments may be a password. */
export function reportUnused(block: Directive): void {
  for (const directive of block.children) {
    const { keyword, report } = directive;
    if (directive.isUsed) {
      reportUnused(directive);
      continue;
    }
    const row = patterns.find(({ pattern }) => pattern.test(keyword));
    const where = block.keyword === '' ? 'at the top level' : `in ${block.keyword}`;
    if (row !== undefined) report.add(row.head, directive, `${keyword} ${row.text}`);
    else if (topLevel.has(keyword))
      report.add('lost', directive, `${keyword} is ignored ${where}; check the braces before it`);
    else report.add('different', directive, `${keyword} is not a keepalived 2.2 keyword ${where}, so it is ignored`);
  }
}
