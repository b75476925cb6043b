/** Timeouts, aborts and repeats of resident calls, with a scripted process. */
import { epoch, type ProcessEnded, type StartProcess } from '@systole/kernel';
import type { ResidentRequest } from '@systole/ra';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { ResidentEvents } from '../../../src/host/resources/resident-process.ts';
import { ResidentRunner } from '../../../src/host/resources/resident-runner.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const pass = vi.advanceTimersByTimeAsync;

function begin(operation: string, more: Partial<StartProcess> = {}) {
  const seen = {
    sent: [] as ResidentRequest[],
    started: [] as StartProcess[],
    ended: [] as ProcessEnded[],
    actions: [] as string[],
  };
  const processes: ResidentEvents[] = [];
  const runner = new ResidentRunner({
    directory: '/ra',
    openProcess: (_environment, events) => {
      processes.push(events);
      const kill = (): void => void seen.actions.push('kill the process');
      return { isReady: true, send: (request) => void seen.sent.push(request), kill, close: kill };
    },
    start: (effect) => void seen.started.push(effect),
    programs: {
      kill: ({ id }) => void seen.actions.push(`kill ${id}`),
      expire: (id) => void seen.actions.push(`expire ${id}`),
    },
    ended: (result) => void seen.ended.push(result),
    gone: (id) => void seen.actions.push(`${id} is gone`),
  });
  const id = `lrm/1.1/web/${operation}`;
  const limits = { timeoutMs: 60_000, killAfterMs: 1000, outputLimitBytes: 1000 };
  const command = { argv: ['/ra/drivers/health-check'], environment: { A: '1' }, stdin: '' };
  runner.start({ type: 'startProcess', id, ...command, ...limits, ...more }, operation !== 'monitor');
  const events = (): ResidentEvents => processes.at(-1) ?? expect.unreachable();
  const program = `lrm/1.1.1.1/web/${operation}`;
  return {
    ...seen,
    runner,
    id,
    program,
    events,
    run: (argv = ['/bin/sleep']) =>
      events().message({ type: 'run', call: 1, program: 1, argv, environment: { B: '2' } }),
    answer: (code: number, call = 1) => events().message({ type: 'answer', call, code }),
    endProgram: (how: Partial<ProcessEnded> = {}) =>
      runner.programEnded({
        type: 'processEnded',
        id: program,
        outcome: { type: 'timedOut' },
        stdout: '',
        stderr: '',
        startedAt: epoch(0),
        durationMs: 0,
        ...how,
      }),
  };
}

test("a program inherits the operation's environment and mark", () => {
  const { run, started, program } = begin('start', { mark: 7 });
  run();
  expect(started).toMatchObject([{ id: program, mark: 7, environment: { A: '1', B: '2' } }]);
});

test('a monitor times out with its log, without waiting for its function, but only after its programs have exited', async () => {
  const { events, run, endProgram, sent, actions, ended, program } = begin('monitor');
  events().message({ type: 'log', call: 1, line: 'waiting' });
  run();
  await pass(70_000);
  expect([sent.at(-1), actions, ended]).toEqual([{ type: 'abort', call: 1 }, [`expire ${program}`], []]);
  endProgram();
  expect(ended).toMatchObject([{ outcome: { type: 'timedOut' }, stderr: 'waiting\n' }]);
});

test('a stop that has timed out is reported when its function returns, whatever that answers, and starts nothing more', async () => {
  const { answer, run, ended, started } = begin('stop');
  await pass(60_500);
  run();
  expect([ended, started]).toEqual([[], []]);
  answer(0);
  expect(ended).toMatchObject([{ outcome: { type: 'timedOut' } }]);
});

test('a start that ignores the abort is reported only after the process has been killed, and is not repeated', async () => {
  const { events, actions, ended, sent } = begin('start');
  await pass(61_000);
  expect([actions, ended]).toEqual([['kill the process'], []]);
  events().lost();
  await pass(0);
  expect(ended).toMatchObject([{ outcome: { type: 'timedOut' } }]);
  expect(sent.map(({ type }) => type)).toEqual(['call', 'abort']);
});

test("a program's children are killed at its exit only on request", () => {
  const { run, events, started } = begin('monitor');
  run();
  events().message({ type: 'run', call: 1, program: 2, argv: ['/bin/sh'], timeoutMs: 1000, killsChildren: true });
  expect(started.map(({ killsChildren }) => killsChildren)).toEqual([false, true]);
});

test('with on-fail=block, a timeout leaves the programs for inspection', async () => {
  const { run, actions, ended } = begin('monitor', { sparesChildren: true });
  run();
  await pass(60_000);
  expect([actions, ended.length]).toEqual([[], 1]);
});

test.each([
  ['monitor', 40_000, 60_000],
  ['stop', 40_000, 20_000],
  ['stop', 59_000, 10_000],
])('a %s that is interrupted after %d ms is repeated with %d ms', async (operation, afterMs, timeoutMs) => {
  const { events, sent, ended } = begin(operation);
  await pass(afterMs);
  events().lost();
  await pass(0);
  expect([sent.at(-1), ended]).toMatchObject([{ type: 'call', call: 2, timeoutMs }, []]);
});

test.each([
  { operation: 'monitor', hasRecovered: true, isRepeated: true },
  { operation: 'start', hasRecovered: false, isRepeated: true },
  { operation: 'start', hasRecovered: true, isRepeated: false },
])('a failure after a stall: %o', async ({ operation, hasRecovered, isRepeated }) => {
  const { events, answer, sent, ended } = begin(operation);
  events().stalled();
  if (hasRecovered) events().responded();
  answer(1);
  await pass(0);
  expect([sent.length, ended.length]).toEqual(isRepeated ? [2, 0] : [1, 1]);
});

test('a cancellation wins over a repeat', async () => {
  const { events, run, runner, id, endProgram, ended, sent } = begin('monitor');
  run();
  events().lost();
  runner.kill({ type: 'killProcess', id, signal: 'SIGKILL' });
  await pass(0);
  endProgram();
  expect([ended, sent.length]).toMatchObject([[{ outcome: { type: 'signalled' } }], 1]);
});

test('an interrupted start is not repeated beside a program that cannot be killed, which blocks the resource', async () => {
  const { events, run, runner, id, program, endProgram, ended, actions } = begin('start');
  run();
  events().lost();
  await pass(0);
  endProgram({ stuckPids: [42] });
  expect(ended).toMatchObject([{ id, stuckPids: [42] }]);
  runner.programGone(program);
  expect(actions).toEqual([`kill ${program}`, `${id} is gone`]);
});

test("a program that is stuck after its own timeout is the agent's to judge", async () => {
  const { run, answer, endProgram, sent, ended } = begin('monitor');
  run();
  endProgram({ stuckPids: [42] });
  expect(sent.at(-1)).toMatchObject({ type: 'programEnded', result: { stuckPids: [42] } });
  answer(1);
  await pass(0);
  expect(ended.map(({ stuckPids }) => stuckPids)).toEqual([undefined]);
});

test('a program that is a resident agent becomes a call, and is aborted with its caller', async () => {
  const { run, runner, id, sent, started, ended } = begin('monitor');
  run(['/ra/checks/bin/check-nfs', '/data']);
  expect([sent.at(-1), started]).toMatchObject([{ type: 'call', call: 2, name: 'check-nfs', args: ['/data'] }, []]);
  runner.kill({ type: 'killProcess', id, signal: 'SIGKILL' });
  await pass(0);
  expect([sent.at(-1), ended]).toMatchObject([{ type: 'abort', call: 2 }, [{ id }]]);
});
