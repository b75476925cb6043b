/** The daemon's side of versions, with real files: what it installs, reports, deletes and adopts. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { attributesOn, type Cib, nodeFacts, readFact, withQuorum } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { archiveDirectory, packArchive, storeArchive, versionOf } from '@systole/machine/versions/archives';
import { runVersionTask } from '@systole/machine/versions/tasks';
import type { NodeRequest } from '@systole/node';
import type { VersionTask } from '@systole/procedures/task';
import { expect, test } from 'vitest';
import { machine } from '../../../machine/test/versions/machine.ts';
import { cluster, fence, names, present } from '../../../status/test/resilience-support.ts';
import { perform } from '../../src/host/versions/version-actions.ts';
import { VersionHost } from '../../src/host/versions/version-host.ts';
import { VersionMaker } from '../../src/host/versions/version-maker.ts';

type Parts = Parameters<typeof VersionHost.open>[0];

const poll = { timeout: 20_000, interval: 20 };
const idle = cluster([fence]);

/** The service has not been started on any node. */
const withFiles = (root: string, version: string): Cib => ({
  ...idle,
  configuration: cluster([
    fence,
    `primitive app systemd:app meta systole-files=${root} systole-files-version=${version}`,
  ]).configuration,
});

/** A member that applies its own reports, and whose clock is two hours ahead of its files. */
function member(state: string, cib: Cib) {
  const controller = { state: { isAgreed: true, quorum: 'held' } };
  const node = { self: 'n1', cib, controller };
  const [reported, changes] = [[] as unknown[], [] as NodeRequest[]];
  const request = (asked: NodeRequest) => {
    if (asked.type !== 'setAttributes') changes.push(asked);
    else {
      node.cib = withAttributeUpdate(node.cib, asked);
      reported.push(readFact(attributesOn(node.cib, 'n1'), nodeFacts.versions, 'app')?.files?.state);
    }
    return Promise.resolve({ ok: true });
  };
  const parts = {
    node,
    state,
    request,
    timeZone: 'UTC',
    healthCheck: '',
    now: () => 0,
    wall: () => Date.now() + 7_200_000,
    record: () => undefined,
    tasks: { query: (task: VersionTask) => runVersionTask(task, state) },
    transfer: { fetch: () => Promise.resolve() },
    reloader: {
      reloadableUnits: () => Promise.resolve({ units: [], unsupported: [] }),
      run: () => Promise.resolve({ problems: [] }),
    },
  } as unknown as Parts;
  return { parts, node, reported, changes };
}

/** Runs the host's periodic checks until the condition holds. */
const until = (host: VersionHost, isDone: () => boolean) =>
  expect
    .poll(() => {
      for (const check of host.periodicChecks) if (check.isNeeded()) check.run();
      return isDone();
    }, poll)
    .toBe(true);

test('a node installs the current files, and after a boot without them never reports that it is ready', async () => {
  await using own = await machine();
  const { version } = await own.publish();
  await own.sh('rm -r etc/app');
  const first = member(own.state, withFiles(own.root, version));
  await until(await VersionHost.open(first.parts), () => first.reported.at(-1) === 'ready');
  expect(await own.sh('cat etc/app/conf')).toBe('1');
  await expect.poll(() => own.sh('cat state/installed-versions.json'), poll).toContain(`"version":"${version}"`);

  await own.sh('rm -r etc/app/*');
  const booted = member(own.state, withFiles(own.root, version));
  await until(await VersionHost.open(booted.parts), () => booted.reported.length > 0);
  expect(booted.reported[0]).toBe('failed');
});

test('an old archive is deleted unless the current version keeps it', async () => {
  await using own = await machine();
  const { version: earlier } = await own.publish();
  await own.sh('echo 2 >etc/app/conf');
  const { version } = await own.publish(earlier);
  const stray = packArchive({ release: { run: ':', undo: ':' } });
  // The archives are visited in the order of their names, and this one must be the last.
  const unneeded = 'ffffffffffff';
  await storeArchive(own.state, stray, unneeded);
  const isStored = (one: string): boolean => existsSync(join(archiveDirectory(own.state), one));
  const { parts, reported } = member(own.state, withFiles(own.root, version));
  await until(await VersionHost.open(parts), () => !isStored(unneeded) && reported.at(-1) === 'ready');
  await expect.poll(() => own.sh('cat state/installed-versions.json'), poll).toContain(`"version":"${version}"`);
  expect([earlier, version].map(isStored)).toEqual([true, true]);
});

test.for([
  ['exit 3', undefined],
  ["sh -c 'kill -9 $$'", true],
] as const)('the --once command "%s" counts as interrupted: %s', async ([once, expected]) => {
  await using own = await machine();
  const bytes = packArchive({ release: { run: ':', undo: ':', once } });
  await storeArchive(own.state, bytes);
  const work = { service: 'app', kind: 'release', action: { type: 'once', version: versionOf(bytes) } } as const;
  const { problem, isInterrupted } = await perform(member(own.state, idle).parts, work, []);
  expect([problem, isInterrupted]).toEqual([expect.stringContaining('--once failed'), expected]);
});

test('the same change is adopted once for each version', async () => {
  const updatedFrom = (version: string): Cib => {
    const files = { state: 'ready', version, updated: { paths: ['/etc/app/conf'], count: 1, digest: 'x' } };
    const values = { [`${nodeFacts.versions.name}app`]: JSON.stringify({ files }) };
    const cib = withQuorum(withFiles('/etc/app', version), true);
    return names.reduce((edited, node) => withAttributeUpdate(edited, { node, values }), cib);
  };
  const { parts, node, changes } = member('/nowhere', idle);
  const query = () => Promise.resolve({ version: 'cccccccccccc' });
  const maker = new VersionMaker({ ...parts, tasks: { query } as Parts['tasks'] });
  const counts: number[] = [];
  for (const version of ['aaaaaaaaaaaa', 'aaaaaaaaaaaa', 'bbbbbbbbbbbb']) {
    node.cib = updatedFrom(version);
    await maker.adopt(() => ({ cib: node.cib, present, now: 0 }));
    counts.push(changes.length);
  }
  expect(counts).toEqual([1, 1, 2]);
});
