/** A node that lacks the current version of a service neither starts nor serves it, unless the service would otherwise be down. */
import { nodeFacts, versionMetaNames, type VersionReport, type VersionState, withAssignment } from '@systole/cib';
import { expect, test } from 'vitest';
import { next, running } from './support/running.ts';

const [current, old] = ['aaaaaaaaaaaa', 'bbbbbbbbbbbb'];
const single = 'primitive ip ocf:test:ip\nprimitive wiki ocf:test:wiki\ngroup site ip wiki';
const standby = `primitive wiki ocf:test:wiki op monitor interval=2s
clone site wiki meta hot-standby=true allow-duplicates=true
primitive ip ocf:test:ip meta allow-duplicates=true
colocation follow inf: ip site`;

const special: Readonly<Record<string, VersionReport>> = {
  /** It precedes the current version. */
  stale: { state: 'ready', version: old },
  /** The node is replacing its instance's release. */
  keeping: { state: 'updating', keepsInstance: true },
  slow: { state: 'overdue', isInstalling: true },
  retrying: { state: 'failed', isInstalling: true },
};

type States = readonly (VersionState | 'stale' | 'keeping' | 'slow' | 'retrying' | undefined)[];

function changesWith(script: string, states: States, later = ''): readonly string[] {
  const cluster = running(script);
  for (const [index, state] of states.entries()) {
    const release = special[state ?? ''] ?? { state, version: current };
    if (state !== undefined)
      cluster.setAttribute(`n${index + 1}`, `${nodeFacts.versions.name}site`, JSON.stringify({ release }));
  }
  const { configuration } = cluster.configure(later).cib;
  const version = { name: versionMetaNames.release, value: current };
  const resources = configuration.resources.map((one) =>
    one.id === 'site' ? { ...one, meta: withAssignment(one.meta, version) } : one,
  );
  return next(cluster.load({ ...configuration, resources })).changes;
}

const starting = (script: string, states: States): readonly string[] =>
  changesWith(`${script}\nproperty stop-all-resources=true`, states, 'property stop-all-resources=false');

test.for<readonly [States, string | undefined]>([
  [['failed', 'stale', 'ready'], 'n3'],
  [[undefined, 'untested', 'updating'], 'n2'],
  [['failed', 'updating', 'failed'], undefined],
  [[undefined, 'failed', 'overdue'], undefined],
  [['failed', 'overdue', 'failed'], 'n1'],
  [['ready', 'keeping', 'untested'], undefined],
  [['slow', 'retrying', 'slow'], undefined],
  [['slow', 'retrying', 'failed'], 'n3'],
])('with the states %j, a service starts on %s', ([states, node]) => {
  expect(starting(single, states)).toEqual(node === undefined ? [] : [`start ip ${node}`, `start wiki ${node}`]);
});

test('a current node that a colocation rules out is no alternative', () => {
  const tied = `${single}\nprimitive disk ocf:test:disk\nlocation only disk rule -inf: #uname ne n2\ncolocation with inf: site disk`;
  expect(starting(tied, ['ready', 'failed', 'ready'])).toContain('start wiki n2');
});

test('a running service stays where it is', () => {
  expect(changesWith(single, ['failed', 'ready', 'ready'])).toEqual([]);
  expect(changesWith(single, ['slow', 'ready', 'ready'])).toEqual([]);
  expect(changesWith(standby, ['failed', 'failed', 'failed'])).toEqual([]);
});

test('a hot standby starts only on current nodes, or else on all', () => {
  const nodesOf = (states: States) =>
    starting(standby, states).flatMap((one) => /start wiki\S* (n\d)/.exec(one)?.[1] ?? []);
  expect(nodesOf(['failed', 'ready', 'updating'])).toEqual(['n2']);
  expect(nodesOf(['failed', 'failed', 'overdue'])).toHaveLength(3);
  expect(nodesOf(['retrying', 'failed', 'slow'])).toEqual(['n2']);
});

test('the address leaves an outdated instance, but not one that reloads or has yet to report', () => {
  expect(changesWith(standby, ['updating', 'untested', 'ready'])).toEqual(['start ip n3', 'stop ip n1']);
  expect(changesWith(standby, ['reloading', 'ready', 'ready'])).toEqual([]);
  expect(changesWith(standby, [undefined, 'ready', 'ready'])).toEqual([]);
  expect(changesWith(standby, ['updating', 'untested', 'updating'])).toEqual([]);
});

test('an instance whose update has failed stops beside a current one', () => {
  expect(changesWith(standby, ['ready', 'failed', 'ready'])).toEqual([expect.stringMatching(/^stop wiki\S* n2$/)]);
});
