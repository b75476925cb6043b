import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import type { WatchResource } from '@systole/lrm';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run, sleep, until } from '../../../../test/lab/command.ts';
import { needs, skipIf } from '../../../../test/support/needs.ts';
import { kernelEvents } from '../../../linux/src/native/kernel-events.ts';
import { launchByFork } from '../../../linux/src/processes/launch.ts';
import { ProcessRunner } from '../../../linux/src/processes/process-runner.ts';
import { ResourceWatch } from '../../src/host/resources/resource-watch.ts';
import { ServiceManager } from '../../src/host/resources/service-manager.ts';
import { type WatchTarget, matchingTargets } from '../../src/host/resources/watch-targets.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-watch-'));
const agent = join(directory, 'agent');
const service = join(directory, 'service');
const pidFile = join(directory, 'pid');

beforeAll(() => {
  // The service daemonizes as usual (new session, orphaned), and one of its children exits every 50 ms. The agent also
  // leaves a background job of its own.
  writeFileSync(service, `#!/bin/sh\necho $$ >${pidFile}\nwhile :; do sleep 0.05; done\n`, { mode: 0o755 });
  const start = `(sleep 0.3; true) >/dev/null 2>&1 &\nsetsid -f ${service} >/dev/null 2>&1\n`;
  const wait = `while [ ! -s ${pidFile} ]; do sleep 0.01; done\n`;
  writeFileSync(agent, `#!/bin/sh\n${start}${wait}`, { mode: 0o755 });
});
afterAll(() => rmSync(directory, { recursive: true }));

const start: StartProcess = {
  type: 'startProcess',
  id: 'lrm/1.1/web/start',
  argv: [agent, 'start'],
  environment: {},
  stdin: '',
  timeoutMs: 10_000,
  killAfterMs: 1000,
  outputLimitBytes: 1000,
  mark: 4321,
};
const wanted: WatchResource = { type: 'watchResource', resource: 'web', mark: 4321, program: agent, values: [] };

/** Starts the service as the daemon would, and returns its PID. */
async function startService(mark: number): Promise<number> {
  rmSync(pidFile, { force: true });
  const ended = await new Promise<ProcessEnded>((resolve) => new ProcessRunner(resolve).start({ ...start, mark }));
  expect(ended.outcome).toEqual({ type: 'exited', code: 0 });
  return Number(readFileSync(pidFile, 'utf8'));
}

// Reading the marks of other processes requires CAP_SYS_NICE.
describe('the exit of a service', skipIf(needs('root').unmet), () => {
  // Each case has its own mark, because a child that outlives its service still carries it.
  test.each([
    ['by the kernel', 4322, kernelEvents],
    ['by polling', 4323, () => Promise.resolve({ calls: undefined })],
  ])("is detected %s, while exits of its children and of the agent's other jobs are ignored", async (_, mark, open) => {
    const { calls: events } = await open();
    const reports: string[] = [];
    const watch = new ResourceWatch({
      events,
      serviceManager: new ServiceManager(launchByFork),
      onLoss: (resource, what) => reports.push(`${resource}: ${what}`),
      problem: (text) => reports.push(text),
    });
    const pid = await startService(mark);
    try {
      watch.watch({ ...wanted, mark });
      await sleep(1200);
      expect(reports).toEqual([]);
      process.kill(pid, 'SIGKILL');
      await until('the exit is reported', () => reports.length > 0, 10_000, 5);
      expect(reports).toEqual([`web: process service (${pid}) ended`]);
    } finally {
      watch.close();
      if (reports.length === 0) process.kill(pid, 'SIGKILL');
    }
  });
});

/** Runs in a separate PID namespace, without permission to read other processes' marks. */
const withoutMarkAccess = `
  const from = (file) => import(${JSON.stringify(join(import.meta.dirname, '../../../linux/src/'))} + file);
  const { ProcessRunner } = await from('processes/process-runner.ts');
  const { beginOf, mainProcesses, markedProcesses } = await from('processes/process-mark.ts');
  const start = JSON.parse(process.argv[1]);
  await new Promise((resolve) => new ProcessRunner(resolve).start(start));
  const { marked } = await markedProcesses(new Map([[start.mark, beginOf(start.mark)]]));
  const found = mainProcesses(marked.get(start.mark) ?? [], { daemon: process.pid, program: start.argv[0] });
  console.log(JSON.stringify(found.map(({ name }) => name)));
`;

test('a service is found as a new orphan if its mark cannot be read', skipIf(needs('root').unmet), async () => {
  rmSync(pidFile, { force: true });
  const blind = ['setpriv', '--bounding-set', '-sys_nice', '--inh-caps', '-sys_nice'];
  const node = [process.execPath, '--input-type=module', '-e', withoutMarkAccess, JSON.stringify(start)];
  // The shell remains as PID 1 and adopts the orphans.
  const table = [
    'unshare',
    '--pid',
    '--fork',
    '--kill-child',
    '--mount-proc',
    'sh',
    '-c',
    'sleep 60 & "$@"; exit',
    'sh',
  ];
  expect(JSON.parse(await run([...table, ...blind, ...node]))).toEqual(['service']);
});

describe('watch targets in resource parameters', () => {
  const present = (kind: WatchTarget['kind'], ...names: readonly string[]): readonly WatchTarget[] =>
    names.map((name) => ({ kind, name, loss: `${name} is gone` }));
  const here = [
    ...present('address', '127.0.0.1', '10.0.0.5', '10.0.0.50', 'fd00::5'),
    ...present('mount', '/', '/srv', '/srv/data'),
  ];

  test.each([
    [['10.0.0.5', '24', 'eth0'], ['10.0.0.5']],
    [['10.0.0.5/24'], ['10.0.0.5']],
    [['FD00:0::5'], ['fd00::5']],
    [['/dev/sdb1', '/srv/data/', 'ext4'], ['/srv/data']],
    [['/'], ['/']],
    [['/srv/data/file', 'http://10.0.0.5/', ''], []],
  ])('%j yields %j', (values, names) => {
    expect(matchingTargets(values, here).map(({ name }) => name)).toEqual(names);
  });
});
