import { type ConsoleStatus, consoleRoutes, type Done, type Plan, type RequestOutcome } from '@systole/api/console';
import { expect, test } from 'vitest';
import { ApiError } from '../page/api.ts';
import { ActionFlow, progressOf, type Proposal } from '../page/action-flow.ts';
import { plan, resource, status } from './fake-daemon.ts';

const fulfilled: RequestOutcome = { isFulfilled: true, unmet: [], warnings: [] };

/** An action flow with scripted responses, and a status that the test advances. */
class Fixture {
  status = status();
  now = 0;
  readonly requests: object[] = [];
  readonly outcomeRequests: object[] = [];
  readonly responses: (Plan | Done | ApiError)[];
  readonly flow: ActionFlow;
  outcome: Promise<RequestOutcome> = Promise.resolve(fulfilled);

  constructor(proposal: Proposal, ...responses: readonly (Plan | Done | ApiError)[]) {
    this.responses = [...responses];
    const post = async <T>(path: string, body: object): Promise<T> => {
      if (path === consoleRoutes.outcome) {
        this.outcomeRequests.push(body);
        return (await this.outcome) as T;
      }
      this.requests.push(path === consoleRoutes.do ? { do: body } : body);
      const response = this.responses.shift();
      if (response instanceof ApiError) throw response;
      return response as T;
    };
    const environment = { post, status: () => this.status, now: () => this.now, pause: () => Promise.resolve() };
    this.flow = new ActionFlow(proposal, environment, () => undefined);
  }

  async reaches(at: string): Promise<void> {
    await expect.poll(() => this.flow.stage.at, { interval: 1 }).toBe(at);
  }

  update(more: Partial<ConsoleStatus>): void {
    this.status = { ...this.status, ...more };
    this.flow.statusChanged();
  }
}

const busy = { state: 'busy', controller: 'dc.executing' } as const;
const idle = { state: 'idle', controller: 'dc.idle' } as const;

test('a restart is one request, and has nothing to undo', async () => {
  const fixture = new Fixture(
    { label: 'Restart backup', draft: { lines: ['resource restart backup'] } },
    plan({ isTemporary: true }),
    { version: '0.42.0', before: 41 },
  );
  await fixture.reaches('preview');
  void fixture.flow.apply();
  await fixture.reaches('working');
  fixture.now = 2100;
  // Idle does not count until the status includes the change.
  fixture.update({ transition: idle });
  await fixture.reaches('working');
  fixture.update({ cibVersion: '0.43.1', resources: [resource('backup', ['n1'])] });
  await fixture.reaches('finished');
  expect(fixture.flow.stage).toMatchObject({ tookMs: 2100, outcome: fulfilled });
  expect(fixture.flow.stage).not.toHaveProperty('undo');
  expect(fixture.requests).toHaveLength(2);
});

test('an action lasts until the node has decided its outcome, and a rolled-back one has nothing to undo', async () => {
  const draft = { lines: ['node standby n1'] };
  const fixture = new Fixture({ label: 'Standby', draft }, plan(), { version: '0.42.0', before: 41 });
  const { promise, resolve } = Promise.withResolvers<RequestOutcome>();
  fixture.outcome = promise;
  await fixture.reaches('preview');
  const applied = fixture.flow.apply();
  await fixture.reaches('working');
  fixture.update({ cibVersion: '0.43.5', transition: idle });
  await fixture.reaches('working');
  resolve({ ...fulfilled, isFulfilled: false, text: 'the change stopped shop', isRolledBack: true });
  await applied;
  expect(fixture.flow.stage).toMatchObject({ outcome: { text: 'the change stopped shop' } });
  expect(fixture.flow.stage).not.toHaveProperty('undo');
});

test('a service command shows what it waits for', async () => {
  const waitsFor = 'waiting: "service deploy shop" is restarting shop';
  const fixture = new Fixture({ label: 'Remove', draft: { act: 'remove', service: 'shop' } }, plan(), { waitsFor });
  fixture.outcome = Promise.withResolvers<RequestOutcome>().promise;
  await fixture.reaches('preview');
  void fixture.flow.apply();
  await fixture.reaches('working');
  expect(fixture.flow.stage).toMatchObject({ waitsFor });
});

test('a move can be undone by moving back, and any other change by reverting it', async () => {
  const back = { lines: ['resource move backup n1'] };
  for (const [planned, undo] of [
    [plan({ isTemporary: true, back }), back],
    [plan(), { revert: 42 }],
  ] as const) {
    const fixture = new Fixture({ label: 'Change', draft: { lines: [] } }, planned, { version: '0.41.2', before: 41 });
    await fixture.reaches('preview');
    await fixture.flow.apply();
    expect(fixture.flow.stage).toMatchObject({ at: 'finished', undo });
  }
});

test('a move that has failed has nothing to undo', async () => {
  const planned = plan({ isTemporary: true, back: { lines: ['resource move backup n1'] } });
  const fixture = new Fixture({ label: 'Move', draft: { lines: [] } }, planned, { version: '0.41.2', before: 41 });
  fixture.outcome = Promise.resolve({ ...fulfilled, isFulfilled: false });
  await fixture.reaches('preview');
  await fixture.flow.apply();
  expect(fixture.flow.stage.at).toBe('finished');
  expect(fixture.flow.stage).not.toHaveProperty('undo');
});

test('after the node that serves the page has fenced itself, its next run reports the outcome', async () => {
  const draft = { act: 'fence', node: 'n1', action: 'reboot' } as const;
  const responses = [new ApiError('unreachable', 'no response'), new ApiError('conflict', 'review it again')];
  const fixture = new Fixture({ label: 'Fence n1', draft }, plan(), ...responses);
  await fixture.reaches('preview');
  await fixture.flow.apply();
  expect(fixture.flow.stage).toMatchObject({ at: 'finished', outcome: fulfilled });
  expect(fixture.outcomeRequests).toEqual([{ shown: 'first', draft }]);
});

test('a repeated request has the time of the click, and only asks for the outcome if the node has no quorum', async () => {
  const responses = [new ApiError('unreachable', 'no response'), new ApiError('noQuorum', 'no quorum')];
  const fixture = new Fixture({ label: 'Restart', draft: { lines: [] } }, plan(), ...responses);
  await fixture.reaches('preview');
  fixture.now = 4000;
  const applied = fixture.flow.apply();
  fixture.now = 90_000;
  await applied;
  expect(fixture.requests.slice(1)).toMatchObject([
    { do: { reviewedMs: 4000 } },
    { do: { reviewedMs: 4000, again: true } },
  ]);
  expect(fixture.flow.stage.at).toBe('finished');
});

test('what another node is told about an action contains no secret', async () => {
  for (const draft of [
    { lines: ['resource param db set passwd Zebra'] },
    { act: 'define', service: 'db', definition: { env: { KEY: 'Zebra' } } },
    { act: 'deploy', service: 'db', release: { run: 'install --token Zebra', undo: 'true' } },
  ] as const) {
    const fixture = new Fixture({ label: 'Change db', draft }, plan(), { runId: 'run' });
    fixture.outcome = new Promise(() => undefined);
    await fixture.reaches('preview');
    void fixture.flow.apply();
    await fixture.reaches('working');
    expect(fixture.flow.stage).toMatchObject({ sent: { shown: 'first', runId: 'run' } });
    expect(JSON.stringify(fixture.flow.stage)).not.toContain('Zebra');
  }
});

test('a preview that needs a recent sign-in is requested again after it, and not applied', async () => {
  const draft = { act: 'deploy', service: 'shop' } as const;
  const fixture = new Fixture({ label: 'Deploy', draft }, new ApiError('signIn', 'sign in again'), plan());
  await fixture.reaches('signIn');
  await fixture.flow.apply();
  expect(fixture.flow.stage.at).toBe('preview');
  expect(fixture.requests).toEqual([draft, draft]);
});

test('a plan cannot be applied until quorum returns', async () => {
  const fixture = new Fixture(
    { label: 'Stop backup', draft: { lines: ['resource stop backup'] } },
    plan(),
    plan({ refusal: 'without quorum nothing can be changed from here' }),
    plan({ shown: 'second' }),
  );
  fixture.update({ quorate: false });
  await expect.poll(() => fixture.flow.stage).toMatchObject({ plan: { refusal: expect.any(String) as string } });
  fixture.update({ quorate: true });
  await expect.poll(() => fixture.flow.stage).toEqual({ at: 'preview', plan: plan({ shown: 'second' }) });
});

test('the progress of a step is derived from the status', () => {
  const step = { text: '', disturbs: true, isAnyway: false, resource: 'backup', from: 'n1', to: 'n2' };
  const running = [{ operation: 'stop', resource: 'backup', node: 'n1' }];
  const at = (...nodes: readonly string[]): ConsoleStatus => status({ resources: [resource('backup', nodes)] });
  expect(progressOf(step, at('n1'))).toBe('pending');
  expect(progressOf(step, { ...at('n1'), transition: { ...busy, running } })).toBe('running');
  expect(progressOf(step, at('n2'))).toBe('done');
  expect(progressOf({ ...step, to: 'n1' }, at('n1'))).toBe('pending');
});

test.for([false, true])('an action changes the page only while its dialog is open; closed: %s', async (isClosed) => {
  let calls = 0;
  const proposal = { label: 'Add', draft: { lines: ['a'] }, onFulfilled: () => void (calls += 1) };
  const fixture = new Fixture(proposal, plan(), {});
  await fixture.reaches('preview');
  const applied = fixture.flow.apply();
  if (isClosed) fixture.flow.detach();
  await applied;
  expect(calls).toBe(isClosed ? 0 : 1);
});
