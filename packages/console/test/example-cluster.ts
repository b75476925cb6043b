/** A fictional web shop cluster for the mock daemon, with a month of history. Used for screenshots and accessibility checks. */
import type { Dependency, FailureRow, RealServerRow, ResourceRow } from '@systole/api';
import type { ServiceDefinition } from '@systole/services/state/service-rows';
import { changeRow, eventRow, failover, type FakeDaemon, finding, plan, resource, status } from './fake-daemon.ts';

const [second, minute, hour, day] = [1000, 60_000, 3_600_000, 86_400_000];

const nginxOutput = [
  'Dec 01 15:07:20 systemd[1]: Starting nginx.service...',
  'Dec 01 15:07:20 nginx[4121]: nginx: [emerg] unknown directive "lisen" in /etc/nginx/sites-enabled/shop:12',
  'Dec 01 15:07:20 systemd[1]: Failed to start nginx.service.',
];

const cleanUp = {
  label: 'Clean up nginx on n1',
  command: 'systole resource cleanup nginx n1',
  draft: { act: 'cleanUp', resource: 'nginx', node: 'n1' },
} as const;

/** One failure of nginx on n1 that causes two findings. */
export const nginxFailure = (at: number) => {
  const common = {
    about: { resource: 'nginx', node: 'n1' },
    cures: [cleanUp],
    advice: 'fix the cause on n1 first: journalctl -u nginx',
  };
  return [
    finding('resource.failures', 'error', 'start of nginx failed on n1', {
      ...common,
      since: at,
      cause: 'error',
      output: nginxOutput,
    }),
    finding('resource.failures', 'warning', 'monitor of nginx failed on n1 once', { ...common, since: at - second }),
  ];
};

export const nginxFailureRows = (at: number): readonly FailureRow[] => [
  {
    resource: 'nginx',
    node: 'n1',
    operation: 'start',
    intervalMs: 0,
    count: 1_000_000,
    last: at / 1000,
    reason: 'error',
  },
];

const nodeFailure = (at: number) =>
  finding('node.offline', 'warning', 'node n3 is offline', {
    since: at,
    cause: 'it was fenced by the device ipmi',
    advice: 'power it on, or start its daemon: systole cluster start',
    about: { node: 'n3' },
    cures: [
      { label: 'Power on n3', command: 'systole node power on n3', draft: { act: 'fence', node: 'n3', action: 'on' } },
    ],
  });

const constraint = (kind: Dependency['kind'], primary: string, dependent: string, isMandatory = true): Dependency => ({
  id: `${dependent}-${kind === 'order' ? 'after' : 'with'}-${primary}`,
  kind,
  primary,
  dependent,
  isMandatory,
  text: `${dependent} ${{ order: 'starts after', colocation: 'must run with', 'anti-colocation': 'prefers not to run with' }[kind]} ${primary}`,
});

const server = (host: number, activeConnections: number, more: Partial<RealServerRow> = {}): RealServerRow => ({
  address: `10.0.0.${host}:443`,
  health: 'up',
  configuredWeight: 2,
  weight: 2,
  activeConnections,
  inactiveConnections: Math.round(activeConnections / 3),
  ...more,
});

function service(
  name: string,
  servers: readonly string[],
  [id, ip]: readonly [string, string],
  more: Partial<ServiceDefinition> = {},
): ServiceDefinition {
  const failover = {
    recoveryClass: 'exclusive',
    waitsFor: 'quorum and fencing',
    reason: `${name} does not allow duplicates`,
  } as const;
  const parts = {
    tops: [name, id],
    ids: [name, ...servers, id],
    servers,
    followers: [],
    needs: [],
    addresses: [{ id, ip }],
  };
  return { name, isCloned: false, isMarked: true, addressTops: [], ...parts, failover, ...more };
}

const services = [
  service('database', ['postgres'], ['db-ip', '10.0.0.101'], { isCloned: true }),
  service('web', ['shop-app', 'nginx'], ['web-ip', '10.0.0.100']),
  service('api', ['api-server'], ['api-ip', '10.0.0.102'], {
    isCloned: true,
    failover: { recoveryClass: 'stateless', reason: 'stateless' },
  }),
  service('wiki', ['wiki-server'], ['wiki-ip', '10.0.0.103'], {
    tops: ['wiki', 'wiki-data'],
    ids: ['wiki', 'wiki-ip', 'wiki-server', 'wiki-data', 'wiki-volume'],
    volume: {
      name: 'wiki',
      clone: 'wiki-data',
      primitive: 'wiki-volume',
      directories: ['/var/lib/wiki'],
      sizeMib: 20_000,
      minor: 100,
      port: 7800,
      copies: [1, 2].map((n) => ({ node: `n${n}`, address: `10.0.0.${n}`, id: `${n}`, disk: '/dev/vdb' })),
    },
    data: { storage: 'replicated', directories: ['/var/lib/wiki'], description: 'replicated (/var/lib/wiki)' },
  }),
];

function wikiRows(verifiedAt: number): readonly ResourceRow[] {
  const copy = (node: string, peer: string, role: string): ResourceRow =>
    resource('wiki-volume', [node], {
      within: 'wiki-data',
      role,
      agent: 'ocf:systole:volume',
      partOf: { service: 'wiki', kind: 'data', name: 'data' },
      replication: {
        state: 'in-sync',
        volume: { service: 'wiki', peer, verified: { at: verifiedAt, repairedBytes: 0 } },
      },
    });
  const address = { service: 'wiki', kind: 'address', name: 'address' } as const;
  return [
    resource('wiki-ip', ['n1'], { within: 'wiki', agent: 'ocf:systole:vip', partOf: address }),
    resource('wiki-server', ['n1'], {
      within: 'wiki',
      agent: 'systemd:wiki',
      partOf: { service: 'wiki', kind: 'program' },
    }),
    copy('n1', 'n2', 'Promoted'),
    copy('n2', 'n1', 'Unpromoted'),
  ];
}

interface Variant {
  /** Milliseconds since 1970. */
  readonly now: number;
  /** nginx has failed on n1, and n3 is offline. */
  readonly isBroken?: boolean;
  /** Additional groups of four resources each. */
  readonly tenants?: number;
}

export function loadExample(daemon: FakeDaemon, { now, isBroken = false, tenants = 0 }: Variant): void {
  const third = isBroken ? 'n1' : 'n3';
  const member = (within: string, node: string) => (id: string, agent: string) =>
    resource(id, [node], { within, agent });
  const [web, files] = [member('web', 'n2'), member('files', third)];
  const resources: readonly ResourceRow[] = [
    resource('ipmi', ['n1'], { agent: 'stonith:fence_ipmilan' }),
    resource('postgres', ['n1'], { within: 'database', role: 'Promoted', agent: 'ocf:heartbeat:pgsql' }),
    resource('postgres', ['n2'], { within: 'database', role: 'Unpromoted', agent: 'ocf:heartbeat:pgsql' }),
    resource('db-ip', ['n1'], { agent: 'ocf:systole:vip' }),
    web('web-ip', 'ocf:systole:vip'),
    web('shop-app', 'systemd:shop'),
    web('nginx', 'systemd:nginx'),
    ...['n1', 'n2', ...(isBroken ? [] : ['n3'])].map((node) => member('api', node)('api-server', 'systemd:api')),
    resource('api-ip', ['n2'], { agent: 'ocf:systole:vip' }),
    ...wikiRows(now - 3 * day),
    files('volume', 'ocf:heartbeat:LVM-activate'),
    files('uploads', 'ocf:heartbeat:Filesystem'),
    files('nfs', 'ocf:heartbeat:nfsserver'),
    resource('balancer', [third], { agent: 'ocf:systole:ipvs' }),
    resource('reports', [], { agent: 'systemd:reports', flags: ['disabled'] }),
    ...Array.from({ length: tenants * 4 }, (_, index) => {
      const tenant = Math.floor(index / 4);
      const nodes = isBroken && tenant % 50 === 7 && index % 4 > 1 ? [] : [['n1', 'n2', third][tenant % 3] ?? ''];
      const id = `${['ip', 'disk', 'db', 'app'][index % 4]}-${tenant}`;
      return resource(id, nodes, { within: `tenant-${tenant}`, agent: 'ocf:systole:dummy' });
    }),
  ];
  const [lostAt, failedAt] = [now - (isBroken ? 14 * minute : 5 * hour), now - (isBroken ? 3 * minute : 14 * hour)];
  daemon.may = 'configure';
  daemon.status = status(
    {
      resources,
      nodes: status().nodes.map((node) => (isBroken && node.name === 'n3' ? { ...node, state: 'offline' } : node)),
      quorum: { state: 'held', reason: `${isBroken ? 2 : 3} of 3 votes` },
      reachability: Object.entries({ database: 'n1', web: 'n2', api: 'n2', wiki: 'n1' }).map(([name, node]) => ({
        service: name,
        node,
        state: 'reachable',
        callId: 1,
        hasAddress: true,
      })),
      failures: isBroken ? nginxFailureRows(failedAt) : [],
      troubles: isBroken ? [...nginxFailure(failedAt), nodeFailure(lostAt)] : [],
    },
    services,
  );
  const problem = { kind: 'quorum', text: 'the remaining node would lose quorum', fix: 'power on n3' } as const;
  daemon.resilience = {
    format: 'systole-resilience/1',
    ...(isBroken
      ? { state: 'degraded', summary: 'Would not survive the loss of n1 or n2', fix: problem.fix }
      : { state: 'resilient', summary: 'Survives the loss of any one node' }),
    losses: [
      ...['n1', 'n2', ...(isBroken ? [] : ['n3'])].map((name) => ({
        kind: 'node' as const,
        name,
        isSurvived: !isBroken,
        problems: isBroken ? [problem] : [],
      })),
      ...['0', '1'].map((name) => ({ kind: 'link' as const, name, isSurvived: true, problems: [] })),
      { kind: 'fence-device', name: 'ipmi', isSurvived: true, problems: [] },
    ],
    fencing: {
      nodes: ['n1', 'n2', 'n3'].map((name) => ({
        node: name,
        testCommand: `systole stonith prove ${name}`,
        ...(name === 'n3' ? {} : { provenAt: Date.UTC(2026, 10, 23, 12), devices: ['ipmi'] }),
      })),
      limitations: [],
    },
  };
  daemon.dependencies = {
    resources: [...Map.groupBy(resources, ({ id, within }) => within ?? id)].map(([id, rows]) => ({
      id,
      kind: ['database', 'api', 'wiki-data'].includes(id) ? 'clone' : rows.length > 1 ? 'group' : 'primitive',
      members: [...new Set(rows.map((row) => row.id))].filter((name) => name !== id),
    })),
    constraints: [
      constraint('colocation', 'database', 'db-ip'),
      constraint('order', 'database', 'db-ip'),
      constraint('colocation', 'api', 'api-ip', false),
      constraint('colocation', 'wiki-data', 'wiki'),
      constraint('order', 'wiki-data', 'wiki'),
      constraint('order', 'db-ip', 'web'),
      constraint('order', 'files', 'web'),
      constraint('anti-colocation', 'database', 'reports', false),
    ],
  };
  daemon.why = {
    at: now,
    answers: [
      {
        resource: 'web-ip',
        role: 'Started',
        nodes: ['n2'],
        sentence: 'web-ip runs on n2, which has the highest score',
        actions: [],
        obstacles: [],
        where: [
          { node: 'n2', isHere: true, score: 350, reasons: ['300 resource-stickiness', '50 location web-prefers-n2'] },
          { node: 'n3', isHere: false, score: 100, reasons: ['100 location web-fallback'] },
          { node: 'n1', isHere: false, score: -1_000_000, reasons: ['nginx reached its migration-threshold there'] },
        ],
      },
    ],
  };
  loadHistory(daemon, { now, lostAt, failedAt, backAt: isBroken ? now : lostAt + 50 * minute });
  const servers = [
    server(21, 412),
    server(22, 398),
    server(23, 57, { weight: 0, drainedBy: 'parameter' }),
    server(24, 0, { weight: 0, health: 'down', reason: 'HTTP status 503' }),
  ];
  const virtual = [{ name: '-t 10.0.0.100:443', scheduler: 'wlc', servers }];
  daemon.loadBalancers = {
    missing: [],
    balancers: [
      {
        resource: 'balancer',
        drain: ['10.0.0.23:443'],
        directors: [{ node: third, resource: 'balancer', services: virtual }],
      },
    ],
  };
  daemon.configuration = {
    version: '0.41.2',
    items: [
      'primitive nginx systemd:nginx \\\n    op monitor interval=10s',
      'primitive ipmi stonith:fence_ipmilan \\\n    params ip=10.0.2.1 username=fence password=******',
      'group web web-ip shop-app nginx',
      'location web-prefers-n2 web 50: n2',
    ].map((text) => ({ kind: text.split(' ')[0] ?? '', id: text.split(' ')[1] ?? '', text })),
  };
  daemon.changes = [
    changeRow(40, now - day, 'configure primitive nginx'),
    changeRow(41, now - hour, 'location web-prefers-n2'),
  ];
  daemon.difference = '+ location web-prefers-n2 web 50: n2\n- location web-prefers-n1 web 50: n1\n';
  daemon.plan = plan({
    command: 'systole node standby n2',
    difference: '  node n2\n+ \tattributes standby=on\n',
    steps: ['web-ip', 'shop-app', 'nginx'].map((id, index) => ({
      text: `move ${id} from n2 to n3`,
      why: ['n2 is in standby'],
      disturbs: true,
      isAnyway: false,
      outageMs: 200 + index * 900,
    })),
  });
}

function loadHistory(
  daemon: FakeDaemon,
  { now, lostAt, failedAt, backAt }: Readonly<Record<'now' | 'lostAt' | 'failedAt' | 'backAt', number>>,
): void {
  const since = now - 26 * day;
  const lost = 'n3 is lost (heartbeat timeout)';
  const failed = 'monitor of nginx on n1 failed: not running';
  const outage = (from: number, ms: number, cause: string) => ({ from, to: from + ms, cause });
  const names = [...new Set(daemon.status.resources.filter(({ nodes }) => nodes.length > 0).map(({ id }) => id))];
  daemon.availability = {
    at: now,
    nodes: ['n1', 'n2', 'n3'].map((node) => ({
      node,
      since,
      outages: node === 'n3' ? [outage(lostAt, backAt - lostAt, lost)] : [],
    })),
    resources: names.map((name) => {
      const outages = [
        ...(['nginx', 'shop-app'].includes(name)
          ? [outage(now - 11 * day, 4 * minute, 'stop done'), outage(failedAt, 2100, failed)]
          : []),
        ...(['volume', 'uploads', 'nfs'].includes(name) ? [outage(lostAt, 9800, lost)] : []),
      ];
      const downMs = outages.reduce((sum, { from, to }) => sum + to - from, 0);
      return { resource: name, since, percent: 100 * (1 - downMs / (now - since)), downMs, outages };
    }),
  };
  const fenced = 'n3 was fenced (off) by the device ipmi from n2';
  const phases = failover(0).phases.map((phase) => ({
    ...phase,
    text:
      phase.name === 'fence'
        ? fenced
        : phase.name === 'start'
          ? 'volume 0.4s, uploads 0.3s, nfs 0.8s'
          : phase.text.replace('n1', 'n3'),
  }));
  daemon.timeline = {
    missing: [],
    hasEarlier: true,
    failovers: [
      failover(lostAt, {
        cause: lost,
        subjects: ['n3'],
        phases,
        outages: ['nfs', 'uploads', 'volume'].map((id, index) => ({ resource: id, ms: 9800 - 400 * index })),
      }),
      failover(failedAt, {
        id: 'tr_2',
        to: failedAt + 2100,
        cause: failed,
        subjects: ['nginx', 'n1'],
        phases: [{ name: 'start', ms: 2100, text: 'nginx 0.4s' }],
        outages: [{ resource: 'nginx', ms: 2100 }],
      }),
    ].toSorted((a, b) => b.from - a.from),
    rows: [
      eventRow(lostAt + 350, 'node.lost', lost, { level: 'warn', tellers: ['n1', 'n2'] }),
      eventRow(lostAt + 8300, 'node.fenced', fenced, { level: 'warn' }),
      eventRow(lostAt + 9800, 'operation.done', 'start of nfs on n1 done'),
      eventRow(failedAt, 'resource.failed', failed, { level: 'warn' }),
      eventRow(failedAt + 2100, 'operation.done', 'start of nginx on n2 done'),
      eventRow(now - hour, 'cib.changed', 'CIB 0.41.0 by bob on n1: location web-prefers-n2', {
        fields: { version: '0.41.0' },
      }),
    ].toSorted((a, b) => a.at - b.at),
  };
}
