/** The order of a rollout, and what a node's keeper makes of it. `test/simulation/versions.test.ts` runs both through faults. */
import {
  type Cib,
  nodeFacts,
  type VersionKind,
  versionKinds,
  versionMetaNames,
  type VersionReport,
  versionsOf,
  withQuorum,
} from '@systole/cib';
import { plannedChanges } from '@systole/diagnostics/decision/plan';
import { inject } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';
import { expect, test } from 'vitest';
import { cluster, fence, present } from '../../../status/test/resilience-support.ts';
import { NodeKeeper } from '../../src/keeper/node-keeper.ts';
import { withoutRelease } from '../../src/steps/current-versions.ts';
import { nodesOf } from '../../src/steps/copies.ts';
import { withRollout } from '../../src/steps/rollout.ts';
import { decisionOf } from '../steps/volume-support.ts';

const [current, version] = ['aaaaaaaaaaaa', 'bbbbbbbbbbbb'];
const base = cluster([fence, 'primitive wiki systemd:wiki']);
const planned = base.configuration.nodes.map(({ name }) => name);
const [active = ''] = nodesOf(stateOf(base, present), 'wiki');
const standbys = planned.filter((node) => node !== active);

/** The steps are: copy, and then for each node choose, admit, install, and so on. */
function decide(kind: VersionKind, step: number, cib: Cib, loading: readonly string[] = []) {
  const plan = { service: 'wiki', kind, version, planned };
  const memory = { rollout: { ...plan, nodes: loading, loading }, turn: loading.at(-1) ?? '' };
  return decisionOf(withRollout(plan, []).at(step), cib, { memory });
}

function withFact(cib: Cib, nodes: readonly string[], value: string): Cib {
  const sets = [{ id: 'reports', pairs: [{ id: 'report', name: `${nodeFacts.versions.name}wiki`, value }] }];
  const states = cib.status.nodes.map((one) =>
    nodes.includes(one.name ?? one.id) ? { ...one, transientAttributes: sets } : one,
  );
  return { ...cib, status: { ...cib.status, nodes: states } };
}

const reporting = (nodes: readonly string[], files: VersionReport): Cib =>
  withFact(base, nodes, JSON.stringify({ files }));

test('no node installs a version before every online one has stored it, or if one objects', () => {
  expect(decide('files', 0, reporting(standbys, { state: 'ready', prepared: version }))).toBeUndefined();
  expect(decide('files', 0, reporting(planned, { state: 'ready', prepared: version }))).toEqual({ isDone: true });
  const objection = reporting([active], { state: 'ready', problem: { version, text: 'a file was edited' } });
  expect(decide('files', 0, objection)).toEqual({ code: 'refused', cause: `on ${active}, a file was edited` });
});

test.for(versionKinds)('the node with the clients gets the %s last', (kind) => {
  expect(decide(kind, 1, base)).toMatchObject({ memory: { turn: standbys[0] } });
  expect(decide(kind, 1, base, standbys)).toMatchObject({ memory: { turn: active } });
});

test.for(versionKinds)('a service starts only on a node that has its current %s', (kind) => {
  const meta = `systole-files=/etc/wiki ${versionMetaNames[kind]}=${version}`;
  const stopped = cluster([fence]);
  const cib = { ...stopped, configuration: cluster([fence, `primitive wiki systemd:wiki meta ${meta}`]).configuration };
  const outdated = withFact(cib, planned, JSON.stringify({ [kind]: { state: 'ready', version: current } }));
  const startsIn = (one: Cib) =>
    plannedChanges(one, present).flatMap(({ rsc, to, blocked }) =>
      rsc === 'wiki' && blocked !== true ? (to ?? []) : [],
    );
  expect(startsIn(outdated)).toEqual([]);
  for (const node of planned)
    expect(startsIn(withFact(outdated, [node], JSON.stringify({ [kind]: { state: 'ready', version } })))).toEqual([
      node,
    ]);
});

test('a node that is lost in its turn fails a deploy, but not a publish', () => {
  const lost = inject(base, { nodesDown: [active] }, present.now);
  const after = (kind: VersionKind) => lost.ok && decide(kind, 3, lost.value, [active]);
  expect(after('release')).toEqual({ cause: `${active} went offline while it was installing the release of wiki` });
  expect(after('files')).toMatchObject({ isDone: true, memory: { rollout: { loading: [] } } });
});

test('a version that no node has installed does not become current', () => {
  expect(decide('files', -1, base)).toEqual({ cause: 'every node that can run the service was lost' });
});

test('a release is committed only when the instance that runs has passed its test', () => {
  const commit = (release: VersionReport, loading = planned) =>
    decide('release', -1, withFact(base, planned, JSON.stringify({ release })), loading);
  expect(commit({ state: 'untested', version, awaits: 'test' })).toBeUndefined();
  expect(commit({ state: 'untested', version, problem: { version, text: '--test failed' } })).toMatchObject({
    cause: expect.stringContaining('--test failed'),
  });
  expect(commit({ state: 'ready', version }, standbys) ?? {}).not.toHaveProperty('isDone');
  expect(commit({ state: 'ready', version })).toMatchObject({ isDone: true });
});

test('--once waits for the node that has the instance, and with it the data', () => {
  const plan = { service: 'wiki', kind: 'release', version, planned, hasOnce: true } as const;
  const install = (turn: string, loading: readonly string[]) =>
    decisionOf(withRollout(plan, []).at(3), base, { memory: { rollout: { ...plan, nodes: loading, loading }, turn } });
  expect(install(standbys[0] ?? '', [])).not.toHaveProperty('memory.once');
  expect(install(active, standbys)).toMatchObject({ memory: { rollout: { onceOn: active }, once: { node: active } } });
});

test('--once runs on the node with the data, before an instance of another service restarts elsewhere', () => {
  const cib = cluster([
    fence,
    'primitive wiki systemd:wiki meta data-node=n3',
    'primitive web systemd:web',
    'clone webs web',
  ]);
  const own = { service: 'wiki', kind: 'release', version, planned } as const;
  const plan = { ...own, service: 'webs', hasOnce: true, others: [own] } as const;
  const [, choose, , , install] = withRollout(plan, []);
  expect(decisionOf(choose, cib)).toHaveProperty('memory.turn', 'n3');
  expect(decisionOf(install, cib, { memory: { turn: 'n3' } })).toHaveProperty('memory.once.node', 'n3');
  expect(decisionOf(install, cib, { memory: { turn: 'n1' } })).not.toHaveProperty('memory.once');
});

test('a deploy retires the commands of every service that shares the release', () => {
  const releases = Object.entries({ wiki: current, worker: current, other: version });
  const cib = cluster([
    fence,
    ...releases.map(([id, one]) => `primitive ${id} systemd:${id} meta systole-release=${one}`),
  ]);
  expect([...versionsOf(withoutRelease('wiki')(cib).configuration).keys()]).toEqual(['other']);
});

test('a node begins an update only after the CIB has the report that announces it', () => {
  const cib = withQuorum(cluster([fence, `primitive wiki systemd:wiki meta systole-release=${current}`]), true);
  const keeper = new NodeKeeper(active, {});
  const { update, work } = keeper.decide({ cib, present, now: 0 });
  expect(work).toEqual([]);
  const announced = withFact(cib, [active], update?.values[`${nodeFacts.versions.name}wiki`] ?? '');
  expect(keeper.decide({ cib: announced, present, now: 0 }).work).toMatchObject([{ action: { type: 'fetch' } }]);
});
