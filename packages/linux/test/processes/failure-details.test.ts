import type { ProcessEnded, StartProcess } from '@systole/kernel';
import { afterEach, expect, test, vi } from 'vitest';
import { ProcessRunner } from '../../src/processes/process-runner.ts';
import { FailureDetails } from '../../src/processes/failure-details.ts';

afterEach(() => void vi.useRealTimers());

const effect = (script: string, onFailure: readonly string[]): StartProcess => ({
  type: 'startProcess',
  id: 'p1',
  argv: ['/bin/sh', '-c', script],
  environment: {},
  stdin: '',
  timeoutMs: 60_000,
  killAfterMs: 1000,
  outputLimitBytes: 4096,
  onFailure,
});

const run = (start: StartProcess): Promise<ProcessEnded> =>
  new Promise((resolve) => new ProcessRunner(resolve).start(start));

test('a success, or a failure whose details program is missing, is reported unchanged', async () => {
  expect(await run(effect('echo fine', ['/bin/echo', 'details']))).toMatchObject({ stdout: 'fine\n', stderr: '' });
  expect(await run(effect('echo failed; exit 3', ['/nonexistent']))).toMatchObject({
    outcome: { code: 3 },
    stdout: 'failed\n',
  });
});

test.for([
  ['in time', 499, 'failed\n\ndetails'],
  ['too late', 500, 'failed\n'],
] as const)('a failure is reported once if its details arrive %s', async ([, delayMs, stdout]) => {
  const failed = await run({ ...effect('echo failed; exit 3', []), onFailure: ['/nonexistent'] });
  vi.useFakeTimers();
  const details = new FailureDetails((ended) => ({
    start: () => void setTimeout(() => ended({ ...failed, stdout: 'details' }), delayMs),
  }));
  const reported: ProcessEnded[] = [];
  details.add(failed, effect('', ['details']), (result) => reported.push(result));
  vi.runAllTimers();
  expect(reported).toEqual([{ ...failed, stdout }]);
});
