/** The rules that all kinds of programs share, checked for each kind. `test/tidy/rules-table.ts` has the whole table. */
import { allPrimitives, type Cib, maskCib, withQuorum } from '@systole/cib';
import { isActive } from '@systole/crm';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { inject } from '@systole/pe';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { describe, expect, test } from 'vitest';
import { lacksDataOption } from '../../packages/cli/src/commands/stack/running.ts';
import { OneNode } from '../../packages/daemon/test/http/one-node.ts';
import { added, service } from '../../packages/services/test/definition/support.ts';
import { cluster, edited, fence, present, volume } from '../../packages/status/test/resilience-support.ts';
import { OperatedCluster } from './operated-cluster.ts';

const samples = {
  unit: 'shop --unit shop',
  command: 'shop --command serve',
  compose: 'shop --compose /srv/shop',
  job: 'shop --command serve --schedule daily',
  timer: 'shop --unit shop.timer',
};

const empty = cluster([fence]);
const running = (line: string): Cib =>
  settled({ ...empty, configuration: added(service(line), empty.configuration).configuration }, present);

const startsIn = (cib: Cib) =>
  plannedChanges(cib, present).filter(
    ({ rsc, to, blocked }) => rsc?.startsWith('shop') && to !== undefined && blocked !== true,
  );

describe.for(Object.entries(samples))('a %s', ([, line]) => {
  const movable = running(`${line} --no-data`);
  const home =
    movable.status.nodes.find((node) => node.history.some((one) => one.id.startsWith('shop') && isActive(one)))?.name ??
    '';
  const { configuration } = added(service(`${line} --no-data`));

  test('must declare its data, and never starts away from it', () => {
    expect(lacksDataOption(service(line).definition)).toBe(true);
    expect(startsIn(edited(running(`${line} --local-data --data-from n2`), ['node standby n2']))).toEqual([]);
    expect(startsIn(edited(movable, [`node standby ${home}`]))).toHaveLength(1);
  });

  test('is recovered only with fencing and quorum', () => {
    const lost = inject(movable, { nodesFailed: [home] }, present.now);
    if (!lost.ok) throw new Error(lost.error.join());
    expect(plannedChanges(lost.value, present)).toContainEqual(
      expect.objectContaining({ change: 'fence', node: home }),
    );
    expect(startsIn(withQuorum(lost.value, false))).toEqual([]);
  });

  test('is not removed by a file that omits it', async () => {
    const nodes = new OperatedCluster();
    const items = fromConfiguration(configuration);
    expect(await nodes.shell('--force configure load update -', printItems(items, items))).toBeUndefined();
    for (const file of ['services: {}', 'primitive spare ocf:heartbeat:Dummy'])
      expect(await nodes.shell('--force apply -', file)).toContain('the file omits shop');
  });

  test('shows its output only to those who may read logs', async () => {
    const one = new OneNode();
    one.bound.add('bob');
    const root = one.client('root');
    const pairs = Object.entries({ 'enable-acl': 'true', 'fencing-enabled': 'false' });
    await root.replace({
      ...(await root.cib()).configuration,
      resources: configuration.resources,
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
