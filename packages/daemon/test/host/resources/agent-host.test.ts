import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { StartProcess } from '@systole/kernel';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { launchByFork } from '../../../../linux/src/processes/launch.ts';
import { PreviousRun } from '../../../../linux/src/processes/previous-run.ts';
import { AgentHost, type AgentEvent, changesResource } from '../../../src/host/resources/agent-host.ts';
import { createLogger } from '../../../../linux/src/system/log.ts';

let run: string;
beforeEach(() => {
  run = mkdtempSync(join(tmpdir(), 'systole-agents-'));
});
afterEach(() => rmSync(run, { recursive: true, force: true }));

const agent = (operation: string, script: string): StartProcess => ({
  type: 'startProcess',
  id: `lrm/1.1/web/${operation}`,
  argv: ['/bin/sh', '-c', script],
  environment: {},
  stdin: '',
  timeoutMs: 10_000,
  killAfterMs: 1000,
  outputLimitBytes: 1000,
});

/** Resolves with the first input that results from `act`. */
const nextEvent = (
  act: (host: AgentHost) => void,
  counters = { processesStarted: 0, savesFailed: 0 },
): Promise<AgentEvent> =>
  new Promise((resolve) => {
    const parts = {
      log: createLogger('fatal', 'n1', 'web'),
      previousRun: new PreviousRun(run),
      readSecrets: () => ({ type: 'read', values: {} }) as const,
      helpers: '/nowhere',
      launch: launchByFork,
      kernelEvents: undefined,
    };
    act(new AgentHost(parts, resolve, counters));
  });

test('an agent that starts a service is recorded for the next daemon, but a short monitor is not', async () => {
  const noted: number[] = [];
  for (const operation of ['start', 'monitor']) {
    const ended = await nextEvent((host) => {
      const program = agent(operation, 'exit 7');
      host.start(program, changesResource(program.id));
      noted.push(readdirSync(join(run, 'processes')).length);
    });
    expect(ended).toMatchObject({ type: 'processEnded', outcome: { type: 'exited', code: 7 } });
  }
  expect(noted).toEqual([1, 0]);
});

test('services are still managed if the run directory is not writable', async () => {
  const counters = { processesStarted: 0, savesFailed: 0 };
  const ended = await nextEvent((host) => {
    rmSync(run, { recursive: true });
    const saved = { resource: 'web', agent: { class: 'ocf', type: 'x' }, records: [], recurring: [], callId: 3 };
    host.do({ type: 'saveResource', resource: 'web', saved });
    host.start(agent('start', 'exit 0'), true);
  }, counters);
  expect(ended).toMatchObject({ type: 'processEnded', outcome: { type: 'exited', code: 0 } });
  expect(counters).toEqual({ processesStarted: 1, savesFailed: 2 });
});
