import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeState, transientAttributes } from '@systole/crm';
import { expect, onTestFinished, test } from 'vitest';
import { withAttributes } from '../../../../crm/src/status/node-state.ts';
import { cluster } from '../../../../status/test/resilience-support.ts';
import { LocalDataMarks } from '../../../src/host/readiness/local-data-marks.ts';

const wiki = 'primitive wiki systemd:wiki';
const runOn = (storage: 'local' | 'shared') => [
  { resource: 'wiki', startedAt: 5000, directories: [{ path: '/var/lib/wiki', storage, isInUse: true }] },
];

function stateDirectory(content?: string): string {
  const state = mkdtempSync(join(tmpdir(), 'systole-local-data-'));
  onTestFinished(() => rmSync(state, { recursive: true }));
  if (content !== undefined) writeFileSync(join(state, 'local-data.json'), content);
  return state;
}

/** A daemon that has just joined. */
async function boot(state: string, script = wiki) {
  const node = { self: 'n1', cib: cluster(script.split('\n')) };
  const [updates, problems] = [[] as boolean[], [] as string[]];
  const marks = await LocalDataMarks.open(state, {
    node,
    publish: ({ values, isPrivate = false }) => {
      updates.push(isPrivate);
      return Promise.resolve((node.cib = withAttributes(node.cib, 'n1', values)));
    },
    failed: (error) => problems.push((error as Error).message),
  });
  marks.update();
  await Promise.resolve();
  return {
    updates,
    problems,
    record: (runs: ReturnType<typeof runOn>) => marks.record(node.cib.configuration, runs),
    mark: () => transientAttributes(nodeState(node.cib, 'n1')).get('#local-data-wiki'),
  };
}

test('a mark is published quietly at first, and starts a transition after a reboot', async () => {
  const state = stateDirectory();
  const first = await boot(state);
  await first.record(runOn('local'));
  expect([first.mark(), first.updates]).toEqual(['5000', [true]]);
  const second = await boot(state);
  await second.record([]);
  expect([second.mark(), second.updates]).toEqual(['5000', [false]]);
});

test('a failed write is reported once, and repeated until it succeeds', async () => {
  const state = stateDirectory();
  const daemon = await boot(state);
  const obstacle = join(state, 'local-data.json');
  mkdirSync(obstacle);
  await daemon.record(runOn('local'));
  await daemon.record(runOn('local'));
  rmSync(obstacle, { recursive: true });
  await daemon.record(runOn('local'));
  expect([daemon.problems.length, (await boot(state)).mark()]).toEqual([1, '5000']);
});

const stored = '{"format":"systole-local-data/1","startedAt":{"wiki":1000}}';

test.for([
  ['the data has moved to shared storage', wiki, runOn('shared')],
  ['its storage is declared', `${wiki} meta data-storage=none`, []],
  [
    'a file system is configured for it',
    `${wiki}\nprimitive disk ocf:heartbeat:Filesystem params device=/dev/sdb directory=/var/lib/wiki\ngroup site disk wiki`,
    [],
  ],
  ['the resource is deleted', 'primitive shop systemd:shop', []],
] as const)('a mark is removed when %s', async ([, script, runs]) => {
  const state = stateDirectory(stored);
  const daemon = await boot(state, script);
  expect(daemon.mark()).toBe('1000');
  await daemon.record([...runs]);
  expect([daemon.mark(), (await boot(state)).mark()]).toEqual([undefined, undefined]);
});

test('a damaged file is moved aside, and that of a later release is left alone', async () => {
  expect((await boot(stateDirectory('{"startedAt":'))).problems).toEqual([expect.stringContaining('is damaged')]);
  const later = stored.replace('/1', '/2');
  const state = stateDirectory(later);
  const daemon = await boot(state);
  await daemon.record(runOn('local'));
  expect(daemon.problems).toEqual([expect.stringContaining('a later release wrote it')]);
  expect(readFileSync(join(state, 'local-data.json'), 'utf8')).toBe(later);
});
