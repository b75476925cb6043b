/** The rules that all kinds of programs and databases share, checked for each kind. `test/tidy/rules-table.ts` has the whole table. */
import { allPrimitives, type Cib, type Configuration, maskCib, withQuorum } from '@systole/cib';
import { isActive } from '@systole/crm';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { inject } from '@systole/pe';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { type DatabaseName, databaseNames, postgresqlPaths } from '@systole/services/databases/kinds';
import { withNewService } from '@systole/services/definition/apply';
import { newRequest } from '@systole/services/definition/request';
import { describe, expect, test } from 'vitest';
import { lacksDataOption } from '../../packages/cli/src/commands/stack/running.ts';
import { configured } from '../../packages/cli/test/support.ts';
import { OneNode } from '../../packages/daemon/test/http/one-node.ts';
import { added, service } from '../../packages/services/test/definition/support.ts';
import { cluster, edited, fence, present, volume } from '../../packages/status/test/resilience-support.ts';
import { OperatedCluster } from './operated-cluster.ts';

const programs = {
  unit: 'shop --unit shop',
  command: 'shop --command serve',
  compose: 'shop --compose /srv/shop',
  job: 'shop --command serve --schedule daily',
  timer: 'shop --unit shop.timer',
};

/** The parameters that a survey of the server would find. */
const databases = {
  postgresql: { ...postgresqlPaths('15/main'), pgdata: '/var/lib/postgresql/15/main' },
  mariadb: { port: '3306', credentials: '/etc/systole/databases/shop-server' },
  redis: { config: '/etc/redis/redis.conf', credentials: '/etc/systole/databases/shop-server' },
};

const empty = cluster([fence]);
const running = (line: string): Cib =>
  settled({ ...empty, configuration: added(service(line), empty.configuration).configuration }, present);

function withDatabase(database: DatabaseName, before: Configuration): Configuration {
  const request = newRequest('shop', { database, 'data-from': 'n1', standby: ['n2'], ip: ['10.0.0.100/24'] });
  return withNewService(before, { ...request, installation: databases[database] }, []);
}

/** Each adds the service `shop` to a configuration. */
const samples: readonly (readonly [string, (before: Configuration) => Configuration])[] = [
  ...Object.entries(programs).map(
    ([kind, line]) =>
      [kind, (before: Configuration) => added(service(`${line} --no-data`), before).configuration] as const,
  ),
  ...databaseNames.map((kind) => [kind, (before: Configuration) => withDatabase(kind, before)] as const),
];

const startsIn = (cib: Cib) =>
  plannedChanges(cib, present).filter(
    ({ rsc, to, blocked }) => rsc?.startsWith('shop') && to !== undefined && blocked !== true,
  );

const homeIn = ({ status }: Cib): string =>
  status.nodes.find((node) => node.history.some((one) => one.id.startsWith('shop') && isActive(one)))?.name ?? '';

test.for(Object.entries(programs))('a %s must declare its data, and never starts away from it', ([, line]) => {
  const movable = running(`${line} --no-data`);
  expect(lacksDataOption(service(line).definition)).toBe(true);
  expect(startsIn(edited(running(`${line} --local-data --data-from n2`), ['node standby n2']))).toEqual([]);
  expect(startsIn(edited(movable, [`node standby ${homeIn(movable)}`]))).toHaveLength(1);
});

describe.for(samples)('a %s', ([, adding]) => {
  const configuration = adding(configured('node n1\nnode n2\nnode n3'));
  const items = fromConfiguration({ ...configuration, nodes: [] });
  const file = `property fencing-enabled=false\n${printItems(items, items)}`;

  test('is recovered only with fencing and quorum', () => {
    const cib = settled({ ...empty, configuration: adding(empty.configuration) }, present);
    const lost = inject(cib, { nodesFailed: [homeIn(cib)] }, present.now);
    if (!lost.ok) throw new Error(lost.error.join());
    expect(plannedChanges(lost.value, present)).toContainEqual(
      expect.objectContaining({ change: 'fence', node: homeIn(cib) }),
    );
    expect(startsIn(withQuorum(lost.value, false))).toEqual([]);
  });

  test('is not removed by a file that omits it', async () => {
    const nodes = new OperatedCluster();
    expect(await nodes.shell('--force configure load update -', file)).toBeUndefined();
    for (const other of ['services: {}', 'primitive spare ocf:heartbeat:Dummy'])
      expect(await nodes.shell('--force apply -', other)).toContain('the file omits shop');
  });

  test('is not reported as deployed if it does not start', async () => {
    const nodes = new OperatedCluster();
    nodes.failsToStart = () => true;
    // The driver of units gets the unit's name after the action.
    const { runAgent } = nodes.nodes;
    nodes.nodes.runAgent = (node, last, instance, argv = []) => runAgent(node, argv[1] ?? last, instance || last);
    expect(await nodes.shell('--force --wait apply -', file)).toMatch(/shop.*(?:fail|not running|stopped)/s);
    expect(nodes.actions.join()).toContain('start shop');
  });

  test('shows its output only to those who may read logs', async () => {
    const one = new OneNode();
    one.bound.add('bob');
    const root = one.client('root');
    const pairs = Object.entries({ 'enable-acl': 'true', 'fencing-enabled': 'false' });
    await root.replace({
      ...(await root.cib()).configuration,
      resources: configuration.resources,
      constraints: configuration.constraints,
      options: [{ id: 'o', pairs: pairs.map(([name, value]) => ({ id: name, name, value })) }],
      acls: {
        roles: [{ id: 'reader', permissions: [{ kind: 'read', xpath: '/cib' }] }],
        targets: [{ id: 'bob', roles: ['reader'] }],
        groups: [],
      },
    });
    one.run(2000);
    const [resource = ''] = allPrimitives(configuration.resources).map(({ id }) => id);
    await one.backend.request({ type: 'markFailed', resource, node: 'n1' });
    one.run(2000);
    const fields = { resource, node: 'n1', operation: 'asyncmon', output: 'error: login made-up-value' };
    one.events.add({
      at: one.backend.wall(),
      level: 'warn',
      subsystem: 'crm',
      event: 'resource.failed',
      text: '',
      fields,
    });
    const answers = [root.status(), one.client('bob').status(), root.getStatus({ output: false }), root.listEvents()];
    // Alerts, metrics and published facts are made from these.
    const internal = [one.backend.status.current(), Promise.resolve(one.backend.node.incidentOf?.(resource) ?? {})];
    const hasValue = (await Promise.all([...answers, ...internal])).map((answer) =>
      JSON.stringify(answer).includes('made-up-value'),
    );
    expect(hasValue).toEqual([true, false, false, false, false, false]);
  });
});

test('the secret of a volume is masked', () => {
  const statements = volume.map((statement) => `configure ${statement.replace('secret=s', 'secret=made-up-value')}`);
  const cib = edited(empty, ['configure primitive wiki systemd:wiki', ...statements]);
  expect([cib, maskCib(cib)].map((one) => JSON.stringify(one).includes('made-up-value'))).toEqual([true, false]);
});
