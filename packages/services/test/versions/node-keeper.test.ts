/** What a node makes of several services, and of the state of its files. */
import { type Cib, type Drift, nodeFacts, type VersionReport, withQuorum } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { stateOf } from '@systole/procedures/services';
import { expect, test } from 'vitest';
import { cluster, fence, present } from '../../../status/test/resilience-support.ts';
import { adoptionsDue } from '../../src/keeper/adoption.ts';
import { type InstalledVersions, NodeKeeper, type Work } from '../../src/keeper/node-keeper.ts';
import { keeperTiming } from '../../src/keeper/version-keeper.ts';
import { nodesOf } from '../../src/steps/copies.ts';

const version = 'aaaaaaaaaaaa';

/** Publishes the reports, and finishes the work, until none is left. */
function settle(keeper: NodeKeeper, start: Cib) {
  let cib = start;
  const all: Work[] = [];
  for (let round = 0; round < 20; round += 1) {
    const view = { cib, present, now: 0 };
    const { update, work } = keeper.decide(view);
    if (update !== undefined) cib = withAttributeUpdate(cib, update);
    for (const one of work) keeper.finish(one, {}, view);
    all.push(...work);
  }
  return { cib, all };
}

function installations(installed: InstalledVersions): readonly Work[] {
  const services = ['web', 'worker'].map((id) => `primitive ${id} systemd:${id} meta systole-release=${version}`);
  const { all } = settle(new NodeKeeper('n1', installed), withQuorum(cluster([fence, ...services]), true));
  return all.filter(({ action }) => action.type === 'install');
}

test('a node runs the command of a shared release once for all its services', () => {
  expect(installations({})).toMatchObject([{ service: 'web', partners: [{ service: 'worker' }] }]);
  expect(installations({ 'web release': { version } })).toMatchObject([{ service: 'worker', isRedundant: true }]);
});

test('the test of a service names those of its release that have passed on the same node', () => {
  const statements = (meta: string) => [
    fence,
    ...['web', 'worker', 'idle'].map((id) => `primitive ${id} systemd:${id} ${meta}`),
    ...['web', 'worker'].map((id) => `location ${id}-here ${id} inf: n1`),
    'location idle-elsewhere idle inf: n2',
  ];
  const { configuration } = cluster(statements(`meta systole-release=${version}`));
  const installed = {
    'web release': { version },
    'idle release': { version },
    'worker release': { version, isUntested: true },
  };
  const { all } = settle(
    new NodeKeeper('n1', installed),
    withQuorum({ ...cluster(statements('')), configuration }, true),
  );
  expect(all.filter(({ action }) => action.type === 'test')).toMatchObject([{ service: 'worker', passed: ['web'] }]);
});

test('a last resort announces each attempt of an installation before it begins, and for as long as it lasts', () => {
  const keeper = new NodeKeeper('n1', {});
  let cib = withQuorum(cluster([fence, `primitive web systemd:web meta systole-release=${version}`]), true);
  let report: VersionReport | undefined;
  const decide = (now: number): Work => {
    const { update, work } = keeper.decide({ cib, present, now });
    if (update === undefined) return work[0] as Work;
    expect(work).toEqual([]);
    cib = withAttributeUpdate(cib, update);
    report = nodeFacts.versions.schema.decode(update.values[`${nodeFacts.versions.name}web`] ?? '')?.release;
    return decide(now);
  };
  keeper.finish(decide(0), {}, { cib, present, now: 0 });
  const installation = decide(0);
  const now = keeperTiming.startWaitMs;
  decide(now);
  expect(report).toMatchObject({ state: 'overdue', isInstalling: true });
  keeper.finish(installation, { problem: 'no space' }, { cib, present, now });
  decide(now);
  expect([report?.state, report?.isInstalling]).toEqual(['failed', undefined]);
  expect(decide(now + keeperTiming.retryMinMs).action.type).toBe('install');
  expect(report).toMatchObject({ state: 'failed', isInstalling: true });
});

const wiki = `primitive wiki systemd:wiki meta systole-files=/etc/wiki systole-files-version=${version}`;
const running = cluster([fence, 'primitive wiki systemd:wiki']);
const base = withQuorum({ ...running, configuration: cluster([fence, wiki]).configuration }, true);
const [active = ''] = nodesOf(stateOf(base, present), 'wiki');
const nodes = base.configuration.nodes.map(({ name }) => name);
const fact = `${nodeFacts.versions.name}wiki`;

test.for<readonly [Drift, string, string]>([
  [{ drift: { paths: ['/etc/wiki/a'], count: 1 } }, 'ready', 'ready'],
  [{ isIncomplete: true }, 'ready', 'overdue'],
  [{ isIncomplete: true, loss: '/etc/wiki is not mounted' }, 'failed', 'failed'],
])('with %j, the active node is %s, and a standby is %s', ([drift, ...expected]) => {
  const states = [active, nodes.find((node) => node !== active) ?? ''].map((node) => {
    const keeper = new NodeKeeper(node, { 'wiki files': { version } });
    keeper.noteDrift('wiki', version, drift);
    const { values = {} } = keeper.decide({ cib: base, present, now: 0 }).update ?? {};
    return nodeFacts.versions.schema.decode(values[fact] ?? '')?.files?.state;
  });
  expect(states).toEqual(expected);
});

const updated = (digest: string): VersionReport => ({
  state: 'ready',
  version,
  updated: { paths: ['/etc/wiki/a'], count: 1, digest },
});

test.for<readonly [string, readonly (VersionReport | undefined)[], readonly string[]]>([
  ['all nodes have it', [updated('x'), updated('x'), updated('x')], ['n1']],
  ['the others may not run the service', [{ state: 'excluded' }, updated('x'), updated('x')], ['n2']],
  ['one node has another', [updated('x'), updated('y'), updated('x')], []],
  ['one node has none', [updated('x'), updated('x'), { state: 'ready', version }], []],
  ['one node is offline', [updated('x'), updated('x'), undefined], []],
])('a change is adopted by at most one node if %s', ([, reports, expected]) => {
  const cib = nodes.reduce((edited, node, index) => {
    const files = reports[index];
    return files ? withAttributeUpdate(edited, { node, values: { [fact]: JSON.stringify({ files }) } }) : edited;
  }, base);
  expect(nodes.filter((node) => adoptionsDue(cib, node).length > 0)).toEqual(expected);
});

test('after a restart, the stored record of a release is still that of a release, which is tested', () => {
  const statement = `primitive wiki systemd:wiki meta systole-release=${version}`;
  const cib = { ...base, configuration: cluster([fence, statement]).configuration };
  const { all } = settle(new NodeKeeper(active, { 'wiki release': { version: 'bbbbbbbbbbbb' } }), cib);
  expect(all.map(({ action }) => action.type)).toEqual(['fetch', 'install', 'test']);
});
