import type { ProcessEnded, StartProcess } from '@systole/kernel';
import { expect, test } from 'vitest';
import { StartGate } from '../../../src/host/resources/start-gate.ts';

const effect: StartProcess = {
  type: 'startProcess',
  id: 'a',
  argv: ['agent', 'start'],
  environment: {},
  stdin: '',
  timeoutMs: 60_000,
  killAfterMs: 1,
  outputLimitBytes: 1,
};

function held() {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const [started, ended]: [StartProcess[], ProcessEnded[]] = [[], []];
  const gate = new StartGate(
    () => promise,
    (result) => ended.push(result),
  );
  gate.pass(effect, (passed) => started.push(passed));
  const release = async (reason?: string): Promise<unknown> => (resolve(reason), await promise);
  return { gate, started, ended, release };
}

test('the agent starts only after the preparation', async () => {
  const { started, ended, release } = held();
  expect(started).toEqual([]);
  await release();
  expect([started, ended]).toMatchObject([[{ id: 'a' }], []]);
});

test('a preparation that blocks the start fails it with its reason', async () => {
  const { started, ended, release } = held();
  await release('no credentials');
  expect([started, ended]).toMatchObject([[], [{ outcome: { code: 1 }, stderr: 'ocf-exit-reason:no credentials\n' }]]);
});

test('an action that is cancelled while it waits ends once, and never starts', async () => {
  const { gate, started, ended, release } = held();
  const kill = (): boolean => gate.kill({ type: 'killProcess', id: 'a', signal: 'SIGTERM' });
  expect([kill(), kill()]).toEqual([true, false]);
  await release();
  expect([started, ended]).toMatchObject([[], [{ outcome: { type: 'signalled' } }]]);
});
