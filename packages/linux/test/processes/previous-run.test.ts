import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PreviousRun } from '../../src/processes/previous-run.ts';

let run: string;
beforeEach(async () => {
  run = await mkdtemp(join(tmpdir(), 'run-'));
});
afterEach(() => rm(run, { recursive: true }));

const saved = { resource: 'web:0', agent: { class: 'ocf', type: 'x' }, records: [], recurring: [], callId: 3 };

test('the run directory gives other users access to the socket, but not to service parameters', async () => {
  const made = join(run, 'systole');
  const before = process.umask(0o022);
  void new PreviousRun(made);
  process.umask(before);
  const modeOf = async (path: string): Promise<number> => (await stat(path)).mode & 0o777;
  expect(await modeOf(made)).toBe(0o755);
  expect(await modeOf(join(made, 'resources'))).toBe(0o700);
});

describe('state from the previous daemon', () => {
  test('includes the records of its resources', () => {
    const before = new PreviousRun(run);
    before.saveResource('web:0', saved);
    before.saveResource('a/b', { ...saved, resource: 'a/b' });
    before.saveResource('a/b', undefined);

    expect(new PreviousRun(run).read()).toEqual({ resources: [saved], survivors: [], problems: [] });
  });

  test('includes agents that are still running, but not those that have exited', async () => {
    const running = spawn('sleep', ['60'], { detached: true });
    const ended = spawn('true', { detached: true });
    const before = new PreviousRun(run);
    before.processStarted('lrm/1', running.pid ?? 0);
    before.processStarted('lrm/2', ended.pid ?? 0);
    await once(ended, 'exit');
    const after = new PreviousRun(run);
    expect(after.read().survivors).toEqual(['lrm/1']);

    const gone = once(running, 'exit');
    const result = await new Promise((resolve) => {
      after.killSurvivor('lrm/1', 'SIGKILL', resolve);
    });
    await gone;
    expect(result).toMatchObject({ id: 'lrm/1', outcome: { type: 'signalled', signal: 'SIGKILL' } });
  });

  test('includes agents that are still running after two restarts', async () => {
    const agent = spawn('sleep', ['60'], { detached: true });
    new PreviousRun(run).processStarted('stonith/1', agent.pid ?? 0);
    expect(new PreviousRun(run).read().survivors).toEqual(['stonith/1']);
    const last = new PreviousRun(run);
    expect(last.read().survivors).toEqual(['stonith/1']);

    const gone = once(agent, 'exit');
    await new Promise((resolve) => {
      last.killSurvivor('stonith/1', 'SIGKILL', resolve);
    });
    await gone;
    expect(new PreviousRun(run).read().survivors).toEqual([]);
  });

  test('is reported and discarded if it is unreadable', async () => {
    expect(new PreviousRun(run).read().problems).toEqual([]);
    await writeFile(join(run, 'resources', 'web.json'), '{ half');
    const { resources, problems } = new PreviousRun(run).read();
    expect(resources).toEqual([]);
    expect(problems).toHaveLength(1);
    expect(new PreviousRun(run).read().problems).toEqual([]);
  });
});
