/** Generates keepalived configurations, including the mistakes that keepalived tolerates. */

/** A small deterministic generator (mulberry32). */
export class Chooser {
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  below(limit: number): number {
    this.#state = (this.#state + 0x6d_2b_79_f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % limit;
  }

  one(...choices: readonly string[]): string {
    return choices[this.below(choices.length)] ?? '';
  }

  /** Each choice with a probability of one in `odds`, in random order. */
  some(odds: number, choices: readonly string[]): readonly string[] {
    const chosen: string[] = [];
    for (const choice of choices) if (this.below(odds) === 0) chosen.splice(this.below(chosen.length + 1), 0, choice);
    return chosen;
  }
}

const block = (head: string, lines: readonly string[]): string => `${head} {\n${lines.join('\n')}\n}`;

const timing = (pick: Chooser): readonly string[] =>
  pick.some(4, [
    `retry ${pick.one('0', '1', '4')}`,
    `delay_loop ${pick.one('3', '0.5', '0')}`,
    `connect_timeout ${pick.one('2', '1.5', '0')}`,
    `delay_before_retry ${pick.one('2', '7')}`,
    `warmup ${pick.one('0', '9')}`,
  ]);

function check(pick: Chooser): string {
  const url = block('url', ['path /']);
  const [kind = '', own = ''] = pick
    .one(
      'TCP_CHECK|',
      `HTTP_GET|${url}`,
      `SSL_GET|${url}`,
      'SMTP_CHECK|',
      'DNS_CHECK|',
      'MISC_CHECK|misc_path /bin/true',
      'UDP_CHECK|',
    )
    .split('|');
  const settings = [...timing(pick), ...pick.some(3, ['nb_get_retry 3', 'connect_port 81'])];
  return block(kind, [own, ...settings.filter((line) => kind !== 'MISC_CHECK' || !line.startsWith('connect_'))]);
}

/** With checks, servers would leave the kernel's table, so the table is compared without them. */
export function virtualServers(pick: Chooser, count: number, hasChecks: boolean): string {
  const method = (): string =>
    pick.one('DR', 'DR', 'NAT', 'TUN', 'dr', 'FULLNAT', 'TUN type gue port 6080', 'TUN type gre csum', 'TUN type gue');
  const services = Array.from({ length: count }, (_, index) => {
    const isVersion6 = pick.below(5) === 0;
    const net = (number: number): string =>
      isVersion6 ? `2001:0DB8:0${number}:${index}::00` : `10.${number}.${index}.`;
    const port = pick.one('80', '80', '443', '0');
    const range = isVersion6 ? pick.one('8/126', '8-a') : pick.one('8/30', '8-10');
    const form = hasChecks ? 'address' : pick.one('address', 'address', 'address', 'mark', 'group', 'twice');
    const server = (host: number): string =>
      block(
        `real_server ${net(2)}${host} ${form === 'group' ? port : pick.one('80', '8080', port === '0' ? '80' : port)}`,
        [
          ...pick.some(3, [`weight ${pick.one('0', '3', '-1')}`, `lvs_method ${method()}`, 'lb_kind DR']),
          ...(hasChecks ? [...timing(pick), check(pick)] : []),
        ],
      );
    const body = (hosts: readonly number[]): readonly string[] => [
      ...pick.some(1, [
        ...pick.some(1, [
          pick.one('protocol TCP', 'protocol TCP', 'protocol udp', 'protocol SCTP', 'protocol TPC', ''),
        ]),
        ...pick.some(2, [
          `lb_algo ${pick.one('rr', 'wrr', 'sh', 'mh', 'roundrobin', 'RR')}`,
          `lb_kind ${method()}`,
          pick.one('sh-port', 'mh-fallback', 'flag-1'),
        ]),
        ...pick.some(5, [
          `lvs_sched ${pick.one('sh', 'lc', 'fastest')}`,
          `lvs_method ${method()}`,
          'ops',
          `persistence_timeout ${pick.one('50', '0', '')}`,
          `persistence_granularity ${isVersion6 ? '64' : '255.255.255.0'}`,
          'weight 4',
          `quorum ${pick.one('2', '99')}`,
          'hysteresis 3',
        ]),
        ...(hasChecks ? timing(pick) : []),
        ...hosts.map(server),
      ]),
    ];
    const hosts = [1, 2, 3].slice(pick.below(8) === 0 ? 3 : pick.below(3));
    const head = `virtual_server ${net(1)}1 ${port}`;
    if (form === 'mark') return block(`virtual_server fwmark ${index + 1}`, body(hosts));
    if (form === 'twice')
      return `${block(head, ['protocol TCP', 'lb_algo rr', server(1)])}\n${block(head, ['protocol TCP', 'lb_algo wrr', server(2)])}`;
    if (form !== 'group') return block(head, body(hosts));
    return `${block(`virtual_server_group g${index}`, [`${net(1)}${range} ${port}`])}\n${block(`virtual_server group g${index}`, body(hosts))}`;
  });
  return `${services.join('\n')}\n`;
}

/** Instances on eth0, which has 10.0.0.1/16 and fd00::1/64. Each becomes the master as soon as its scripts have run. */
export function instances(pick: Chooser, count: number): string {
  const all = Array.from({ length: count }, (_, index) => {
    const id = index + 1;
    const script = block(`vrrp_script ok${id}`, [
      'script /bin/true',
      ...pick.some(2, ['interval 2', 'fall 3', 'fall 0', 'rise 2']),
    ]);
    const instance = block(`vrrp_instance V${id}`, [
      'interface eth0',
      'advert_int 0.1',
      `virtual_router_id ${id}`,
      ...pick.some(2, [
        'priority 150',
        'priority 90',
        'priority 300',
        'notify_master /usr/bin/true',
        'notify_master /usr/bin/false',
      ]),
      block('track_script', [`ok${id}`]),
      block('virtual_ipaddress', [
        `10.0.${id}.1${pick.one('', '/16', '/24 dev eth0')}`,
        ...pick.some(2, [`10.0.${id}.2/16 label eth0:${id}`, `fd00::${id}:1/64`]),
      ]),
      block('virtual_ipaddress_excluded', [`10.0.${id}.3`, ...pick.some(2, [`FD00:0::0${id}:2/64`])]),
      block('virtual_routes', [
        `blackhole 172.16.${id}.0/24`,
        ...pick.some(2, [
          `172.17.${id}.0/24 via 10.0.0.254`,
          `172.18.${id}.0/24 via 198.51.100.1`,
          `src 10.0.0.1 to 172.19.${id}.0/24 gw 10.0.0.254 dev eth0 metric 5`,
          `172.20.${id}.0/24 dev eth0 table ${100 + id}`,
          `172.21.${id}.0/24 via 10.0.0.254 dev eth0 ${pick.one('proto', 'protocol')} static`,
          `172.22.${id}.0/24 via 10.0.0.253 or 10.0.0.254`,
          `172.23.${id}.7/24 via 10.0.0.254`,
          `default via 10.0.0.254 dev eth0 table ${100 + id}`,
          `fd01:${id}::/64 via fd00::fe dev eth0`,
        ]),
      ]),
      block('virtual_rules', [
        `from 10.0.${id}.1 table ${100 + id}`,
        ...pick.some(2, [
          `to 172.20.${id}.0/24 table ${100 + id} priority ${id}`,
          `from fd00::${id}:2 table ${100 + id}`,
          `fwmark ${id} lookup ${100 + id}`,
          `from 10.0.${id}.3 tabel 7`,
          `from 10.0.${id}.4`,
          `to 172.24.${id}.0/24 prohibit`,
        ]),
      ]),
    ]);
    return pick.below(3) === 0 ? `${instance}\n${script}` : `${script}\n${instance}`;
  });
  return `${block('global_defs', ['vrrp_version 3', 'script_user root'])}\n${all.join('\n')}\n`;
}
