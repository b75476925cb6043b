/**
 * Changes the configuration while resources run. Afterwards the old instances must be gone, and each configured one
 * must run exactly once. The tests check the machines, not the cluster's status.
 */
import { describe, expect, test } from 'vitest';
import { StartedServices } from '../support/started-services.ts';

const pairs = (owner: string, values: Readonly<Record<string, string | number | boolean>>): string =>
  Object.entries(values)
    .map(([name, value]) => `<nvpair id="${owner}-${name}" name="${name}" value="${value}"/>`)
    .join('');

const meta = (owner: string, values: Readonly<Record<string, string | number | boolean>>): string =>
  `<meta_attributes id="${owner}-m">${pairs(`${owner}-m`, values)}</meta_attributes>`;

interface More {
  readonly agent?: string;
  readonly provider?: string;
  readonly meta?: Readonly<Record<string, string | number | boolean>>;
}

/** `p=1 q=2` */
function primitive(
  id: string,
  parameters: string,
  { agent = 'Process', provider = 'test', meta: own = {} }: More = {},
): string {
  const values = Object.fromEntries(parameters.split(' ').map((pair) => pair.split('=') as [string, string]));
  return `<primitive id="${id}" class="ocf" provider="${provider}" type="${agent}">${meta(id, own)}
<instance_attributes id="${id}-p">${pairs(`${id}-p`, values)}</instance_attributes>
<operations><op id="${id}-o" name="monitor" interval="5s"/></operations></primitive>`;
}

const clone = (member: string, values: Readonly<Record<string, string | number | boolean>>): string =>
  `<clone id="all">${meta('all', values)}${member}</clone>`;
const unique = { 'globally-unique': true, 'clone-max': 6, 'clone-node-max': 2 };
const alike = { 'globally-unique': false, 'clone-max': 3, 'clone-node-max': 1 };

function running(resources: string): StartedServices {
  const cluster = new StartedServices();
  cluster.configure(resources);
  cluster.settle();
  return cluster;
}

/** Applies a new configuration, and returns what is running once the cluster is idle. */
function after(cluster: StartedServices, resources: string): readonly string[] {
  cluster.configure(resources);
  cluster.settle();
  return cluster.runningServices;
}

describe('only the new instance remains', () => {
  test('when a parameter changes', () => {
    expect(after(running(primitive('a', 'p=old')), primitive('a', 'p=new'))).toEqual(['n1 test:Process a p=new']);
  });

  test('when its agent’s type or provider changes', () => {
    const cluster = running(primitive('a', 'p=1'));
    expect(after(cluster, primitive('a', 'p=1', { agent: 'Other' }))).toEqual(['n1 test:Other a p=1']);
    expect(after(cluster, primitive('a', 'p=1', { agent: 'Other', provider: 'else' }))).toEqual([
      'n1 else:Other a p=1',
    ]);
  });

  test('when it is a member of a group, or an instance of a clone', () => {
    const group = (p: string): string => `<group id="g">${primitive('a', `p=${p}`)}${primitive('b', 'p=b')}</group>`;
    expect(after(running(group('old')), group('new'))).toEqual(['n1 test:Process a p=new', 'n1 test:Process b p=b']);
    const cloned = (p: string): string => clone(primitive('a', `p=${p}`), alike);
    expect(after(running(cloned('old')), cloned('new'))).toEqual(
      ['n1', 'n2', 'n3'].map((node) => `${node} test:Process a p=new`),
    );
  });

  test('when a clone changes from unique to anonymous, or back', () => {
    const z = primitive('z', 'p=z');
    const cluster = running(clone(z, unique));
    expect(cluster.runningServices).toHaveLength(6);
    const one = ['n1', 'n2', 'n3'].map((node) => `${node} test:Process z p=z`);
    expect(after(cluster, clone(z, alike))).toEqual(one);
    cluster.refresh('z');
    cluster.settle();
    expect(cluster.runningServices).toEqual(one);
    expect(after(cluster, clone(z, unique))).toHaveLength(6);
    expect(after(cluster, z)).toHaveLength(1);
  });

  test('when it is promoted', () => {
    const cloned = (p: string): string => clone(primitive('a', `p=${p}`), { ...alike, promotable: true });
    const cluster = running(cloned('old'));
    cluster.score('a', { n2: 10 });
    cluster.settle();
    expect(cluster.calls).toContain('n2 promote test:Process a p=old');
    expect(after(cluster, cloned('new'))).toEqual(['n1', 'n2', 'n3'].map((node) => `${node} test:Process a p=new`));
    expect(cluster.calls).toContain('n2 demote test:Process a p=old');
    expect(cluster.calls).toContain('n2 promote test:Process a p=new');
  });

  test('when it moves at the same time', () => {
    const vm = (p: string, node: string): readonly [string, string] => [
      primitive('vm', `p=${p}`, { meta: { 'allow-migrate': true } }),
      `<rsc_location id="l" rsc="vm" node="${node}" score="100"/>`,
    ];
    const cluster = new StartedServices();
    cluster.configure(...vm('old', 'n1'));
    cluster.settle();
    cluster.configure(...vm('new', 'n2'));
    cluster.settle();
    expect(cluster.runningServices).toEqual(['n2 test:Process vm p=new']);
    cluster.configure(...vm('new', 'n3'));
    cluster.settle();
    expect(cluster.runningServices).toEqual(['n3 test:Process vm p=new']);
    expect(cluster.calls).toContain('n3 migrate_from test:Process vm p=new');
  });

  test('when it is renamed, even if its agent identifies it by address', () => {
    expect(after(running(primitive('a', 'p=1')), primitive('b', 'p=1'))).toEqual(['n1 test:Process b p=1']);
    const cluster = running(primitive('a', 'p=1', { agent: 'Address' }));
    expect(after(cluster, primitive('b', 'p=1', { agent: 'Address' }))).toEqual(['n1 p=1']);
  });

  test('when the daemon was restarted between the change and the stop', () => {
    const cluster = running(primitive('a', 'p=old'));
    cluster.configure(primitive('a', 'p=new', { agent: 'Other' }));
    cluster.machine('n1').restart();
    cluster.settle();
    expect(cluster.runningServices).toEqual(['n1 test:Other a p=new']);
  });

  test('when its history was cleared in between', () => {
    const cluster = running(primitive('a', 'p=old'));
    cluster.configure(primitive('a', 'p=new'));
    cluster.refresh();
    cluster.settle();
    expect(cluster.runningServices).toEqual(['n1 test:Process a p=new']);
  });
});

describe('a deleted resource is stopped', () => {
  test('even if its parameters or secrets are no longer configured', () => {
    const cluster = new StartedServices();
    cluster.secretOf = () => 'hidden';
    cluster.configure(primitive('a', 'p=lrm://') + primitive('b', 'p=2'));
    cluster.settle();
    expect(cluster.runningServices).toEqual(['n1 test:Process a p=hidden', 'n2 test:Process b p=2']);
    cluster.secretOf = () => undefined;
    expect(after(cluster, '')).toEqual([]);
  });

  test('in reverse order if it is a group', () => {
    const members = ['a', 'b', 'c'].map((id) => primitive(id, `p=${id}`)).join('');
    const cluster = running(`<group id="g">${members}</group>`);
    expect(after(cluster, '')).toEqual([]);
    const stops = cluster.calls.filter((call) => call.includes(' stop '));
    expect(stops.map((call) => call.at(-1))).toEqual(['c', 'b', 'a']);
  });

  test('even if its history was cleared first', () => {
    const cluster = running(primitive('a', 'p=1'));
    cluster.configure('');
    cluster.refresh();
    cluster.settle();
    expect(cluster.runningServices).toEqual([]);
  });

  test("even if its node's daemon was down when it was deleted", () => {
    const cluster = running(primitive('a', 'p=1'));
    cluster.configure(primitive('a', 'p=1'), '', { 'maintenance-mode': 'true' });
    cluster.leave('n1');
    expect(after(cluster, '')).toEqual(['n1 test:Process a p=1']);
    cluster.machine('n1').restart();
    cluster.settle();
    expect(cluster.runningServices).toEqual([]);
  });

  test('even if its agent was temporarily missing', () => {
    const cluster = running(primitive('a', 'p=1'));
    cluster.missing.add('Process');
    cluster.configure('');
    cluster.refresh('a');
    expect(() => cluster.settle()).not.toThrow();
    expect(cluster.runningServices).toEqual(['n1 test:Process a p=1']);
    cluster.missing.clear();
    cluster.refresh('a');
    cluster.settle();
    expect(cluster.runningServices).toEqual([]);
  });
});

describe('an unmanaged resource', () => {
  test('keeps running when reconfigured, and runs exactly once when managed again', () => {
    const cluster = running(primitive('a', 'p=old'));
    const changed = (isManaged: boolean): string =>
      primitive('a', 'p=new', { agent: 'Other', meta: { 'is-managed': isManaged } });
    expect(after(cluster, changed(false))).toEqual(['n1 test:Process a p=old']);
    cluster.refresh();
    cluster.settle();
    expect(cluster.runningServices).toEqual(['n1 test:Process a p=old']);
    expect(after(cluster, changed(true))).toEqual(['n1 test:Other a p=new']);
  });

  test('is not stopped when its clone type changes', () => {
    const z = primitive('z', 'p=z');
    const cluster = running(clone(z, unique));
    const before = cluster.runningServices;
    expect(after(cluster, clone(z, { ...alike, 'is-managed': false }))).toEqual(before);
    expect(after(cluster, clone(z, alike))).toHaveLength(3);
  });
});

test('a reload keeps the resource running, and later operations use the new value', () => {
  const cluster = running(primitive('a', 'p=1 q=1'));
  cluster.configure(primitive('a', 'p=1 q=2'));
  cluster.settle();
  expect([...cluster.machine('n1').services]).toEqual([['test:Process a p=1', '2']]);
  expect(cluster.calls.filter((call) => call.includes(' stop '))).toEqual([]);
});
