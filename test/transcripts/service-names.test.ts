/** Whatever goes wrong, an operator of services reads no generated ID, and is never sent to `systole resource`. */
import { composeMessage } from '@systole/alerts/message-text';
import type { NotifiableEvent } from '@systole/alerts/notifiable-event';
import { configuredNames, diff, type StoredPurpose, withPurpose } from '@systole/cib';
import { editByLines } from '@systole/language/edits/line';
import { expect, test } from 'vitest';
import { volume } from '../../packages/status/test/resilience-support.ts';
import { OperatedCluster } from './operated-cluster.ts';

const marks = (service: string, role: string): string => `systole-service=${service} systole-role=${role}`;
const program = (id: string, name: string): string =>
  `primitive ${id} ocf:systole:command params command=${name} op monitor interval=1s`;
const address = (id: string, ip: string): string =>
  `primitive ${id} ocf:systole:vip params ip=${ip} op monitor interval=1s`;

const statements = [
  'property fencing-enabled=false',
  'rsc_defaults resource-stickiness=100 self-healing=true',
  program('web-server', 'nginx'),
  program('web-server2', 'php-fpm'),
  'group web-servers web-server2 web-server',
  `clone web web-servers meta hot-standby=true allow-duplicates=true interleave=true client-probes=false ${marks('web', 'main')}`,
  address('web-ip', '10.0.0.100'),
  address('web-ip2', '10.0.0.101'),
  `group web-ips web-ip web-ip2 meta allow-duplicates=true ${marks('web', 'address')}`,
  'colocation web-ip-with-web 1000: web-ips web',
  address('wiki-ip', '10.0.0.102'),
  program('wiki-server', 'mediawiki'),
  `group wiki wiki-ip wiki-server meta client-probes=false ${marks('wiki', 'main')}`,
  ...volume,
  'primitive jobs-server ocf:systole:command params command="python3 a.py" op monitor interval=1s',
  'primitive jobs-server2 ocf:systole:command params command="python3 b.py" op monitor interval=1s',
  `group jobs jobs-server jobs-server2 meta ${marks('jobs', 'main')}`,
  'order jobs-after-wiki Mandatory: wiki jobs symmetrical=false',
];
const purposes: Readonly<Record<string, StoredPurpose>> = {
  'web-ip-with-web': 'address',
  'wiki-data-nodes': 'volume-nodes',
  'wiki-with-data': 'volume',
  'wiki-after-data': 'volume',
  'jobs-after-wiki': 'needs',
};
const services = ['web', 'wiki', 'jobs'];
const leak =
  /\b(?:web|wiki|jobs)-(?:servers?|ips?|volume|data|with|after)\d*\b|cli-(?:prefer|ban)|systole (?:history )?resource /;

function running(): OperatedCluster {
  const cluster = new OperatedCluster();
  const { nodes } = cluster;
  const { cib } = nodes.node('n1');
  const facts = { now: nodes.wall(), node: 'n1', nodes: ['n1', 'n2', 'n3'], resources: [] };
  const written = editByLines(
    cib,
    statements.map((line) => `configure ${line}`),
    facts,
  ).draft.finish();
  const constraints = written.constraints.map((one) => withPurpose(one, purposes[one.id]));
  const configuration = { ...written, constraints };
  nodes.ask('n1', { type: 'change', change: diff(cib, { ...cib, configuration }), user: 'root', isUnchecked: true });
  for (const [node, score] of Object.entries({ n1: '10', n2: '5' }))
    nodes.ask('n1', {
      type: 'setAttributes',
      node,
      values: { 'master-wiki-volume': score, 'replication-wiki-volume': 'in-sync' },
    });
  nodes.run(4000);
  expect([...cluster.running]).toEqual(expect.arrayContaining(['web-ip2 on n1', 'wiki-server on n1']));
  return cluster;
}

/** Returns what the command has printed, and its error. */
async function shown(cluster: OperatedCluster, line: string): Promise<string> {
  const refusal = await cluster.shell(line);
  return [cluster.output.out, cluster.output.error, refusal ?? ''].join('\n');
}

/** An alert for every failure that the cluster has recorded, and for an outage of its resource. */
function alertsOf({ nodes }: OperatedCluster): readonly string[] {
  const { cib } = nodes.node('n1');
  const context = {
    cluster: 'lab',
    node: 'n1',
    hasQuorum: true,
    omittedCount: 0,
    cib,
    names: configuredNames(cib.configuration),
  };
  const events = cib.status.nodes.flatMap(({ name: node = '', history }) =>
    history.flatMap(({ id: resource, operations }) =>
      operations
        .filter(({ id }) => id.endsWith('_last_failure_0'))
        .flatMap((record): readonly NotifiableEvent[] => [
          {
            id: '1',
            at: nodes.wall(),
            node,
            kind: 'resource',
            resource,
            record,
            hasSucceeded: false,
            expectedExitCode: 0,
          },
          { id: '2', at: nodes.wall(), node, kind: 'outage', resource, isOver: false },
        ]),
    ),
  );
  return events.map((event) => composeMessage([event], context).text);
}

async function everythingShown(cluster: OperatedCluster): Promise<readonly string[]> {
  const texts = [...cluster.nodes.reports, ...alertsOf(cluster)];
  for (const line of [
    'status',
    'status simple',
    'service list',
    'explain n2',
    ...services.map((one) => `service explain ${one}`),
  ])
    texts.push(await shown(cluster, line));
  // A preview begins with the difference of the configuration, which has IDs.
  for (const line of ['node standby n1', 'service stop wiki'])
    texts.push((await shown(cluster, `--dry-run ${line}`)).replace(/^[^]*?(?=the cluster would)/, ''));
  return texts.flatMap((text) => text.split('\n'));
}

type Situation = (cluster: OperatedCluster) => Promise<string> | void;

/** The resource dies wherever it runs. Afterwards, the operation fails on these nodes. */
const dies =
  (resource: string, operation = '', ...where: readonly string[]): Situation =>
  (cluster) => {
    const { runAgent } = cluster.nodes;
    cluster.nodes.runAgent = (node, action, instance) =>
      action === operation && instance.split(':')[0] === resource && where.includes(node)
        ? 1
        : runAgent(node, action, instance);
    for (const node of ['n1', 'n2', 'n3']) cluster.running.delete(`${resource} on ${node}`);
  };

const after =
  (line: string): Situation =>
  (cluster) =>
    shown(cluster, line);

const situations: Readonly<Record<string, Situation>> = {
  'a program crashes': dies('web-server2'),
  'a program starts nowhere': dies('web-server2', 'start', 'n1', 'n2', 'n3'),
  'one of two similar commands starts nowhere': dies('jobs-server2', 'start', 'n1', 'n2', 'n3'),
  'a needed service starts nowhere': dies('wiki-server', 'start', 'n1', 'n2'),
  'an address cannot be added': dies('web-ip2', 'start', 'n1', 'n2', 'n3'),
  'a stop fails': dies('wiki-server', 'stop', 'n1'),
  'a volume cannot be mounted': dies('wiki-volume', 'promote', 'n1', 'n2'),
  'a volume starts on only one node': dies('wiki-volume', 'start', 'n2'),
  'a node is lost': ({ nodes }) => nodes.crash('n2'),
  'quorum is lost': ({ nodes }) => ['n2', 'n3'].forEach((node) => nodes.crash(node)),
  'the nodes with the data are in standby': after('node standby n1 n2'),
  'a move has finished': after('service move web n2'),
  'a move is kept': after('--wait service move web n2 keep'),
  'a move is impossible': after('service move wiki n3'),
  'a service has been moved away for an hour': after('--wait service move jobs 1h'),
  'a needed service is stopped': after('--wait service stop wiki'),
};

test.for(Object.entries(situations))('when %s', { timeout: 120_000 }, async ([, situation]) => {
  const cluster = running();
  const answer = (await situation(cluster)) ?? '';
  cluster.nodes.run(8000);
  const lines = [...answer.split('\n'), ...(await everythingShown(cluster))];
  expect(lines.join('\n')).toContain("web's php-fpm");
  expect([...new Set(lines.filter((line) => leak.test(line)))]).toEqual([]);
});

test('a service is moved, released, stopped and started by its name', { timeout: 120_000 }, async () => {
  const cluster = running();
  const ofWeb = (): readonly string[] => [...cluster.running].filter((one) => one.startsWith('web-'));
  expect(await cluster.shell('--wait service move web n2 keep')).toBeUndefined();
  expect(ofWeb()).toContain('web-ip2 on n2');
  expect(await shown(cluster, 'status')).toContain('systole service clear web');
  expect(await cluster.shell('service clear web')).toBeUndefined();
  expect(cluster.configuration).not.toContain('cli-prefer');
  expect(await cluster.shell('--wait service stop web')).toBeUndefined();
  expect(ofWeb()).toEqual([]);
  expect(await cluster.shell('resource stop web-ip2')).toBeUndefined();
  expect(await cluster.shell('--wait service start web')).toBeUndefined();
  expect(ofWeb()).toHaveLength(8);
  expect(await cluster.shell('service stop web-ip')).toBe('web-ip is part of the service web; specify that name');
});
