/** The timers and late inputs of one operation. `fencer.test.ts` covers whole fencings. */
import type { Epoch } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import type { OfferedDevice } from '../src/contract/message.ts';
import {
  type FencingContext,
  FencingOperation,
  type FencingResult,
  type OperationRequest,
  type OperationTimer,
} from '../src/fencing/operation.ts';

const offer = (id: string, isVerified = true): OfferedDevice => ({
  id,
  isVerified,
  isUnfencing: false,
  timeoutMs: {},
  delayMs: 0,
  supports: ['on', 'off', 'reboot'],
  isRebootOff: false,
});

/** n1 reboots n3, which is lost unless `around` says otherwise. */
class Scene {
  readonly operation: FencingOperation;
  readonly steps: string[] = [];
  readonly timers = new Map<string, number>();
  readonly results: FencingResult[] = [];
  readonly others: string[] = [];
  #around: FencingContext;

  constructor(request: Partial<OperationRequest> = {}, around: Partial<FencingContext> = {}) {
    this.#around = {
      self: 'n1',
      members: ['n1', 'n2'],
      isTargetAlive: false,
      isTargetInContact: false,
      watchdogMs: 0,
      silentMs: 0,
      watchdogDoubt: undefined,
      isQuorate: true,
      goneTimeoutMs: 50,
      failedBefore: [],
      objections: [],
      isDiskMessage: (device) => device === 'disk',
      ...around,
    };
    const usual = { id: 'x', target: 'n3', action: 'reboot', timeoutMs: 100, delayMs: 0, client: 'te' } as const;
    this.operation = new FencingOperation(
      { ...usual, isManual: false, startedAt: 0 as Epoch, levels: [], ...request },
      () => this.#around,
      (effect) => {
        if (effect.type === 'startTimer') this.timers.set(effect.id.replace(/.*\//u, ''), effect.delayMs);
        else if (effect.type === 'stopTimer') this.timers.delete(effect.id.replace(/.*\//u, ''));
        else if (effect.type === 'ended') this.results.push(effect.result);
        else if (effect.type === 'perform')
          this.steps.push(`${effect.message.action} ${effect.message.device}@${effect.peer}`);
        else this.others.push(effect.type === 'attempted' ? `attempted ${effect.isOk}` : effect.type);
      },
    );
    this.operation.begin();
  }

  /** n2 offers these devices, and the other members none. */
  offered(...devices: readonly string[]): this {
    for (const peer of this.#around.members)
      this.operation.answered(peer, peer === 'n2' ? devices.map((id) => offer(id)) : []);
    return this;
  }

  performed(outcome: 'ok' | 'failed' | 'timedOut'): this {
    this.operation.performed('n2', this.steps.length, outcome, '');
    return this;
  }

  expire(timer: OperationTimer): this {
    expect(this.timers.delete(timer), `the timer ${timer} is running`).toBe(true);
    this.operation.timerExpired(timer);
    return this;
  }

  assume(around: Partial<FencingContext>): this {
    this.#around = { ...this.#around, ...around };
    return this;
  }

  change(around: Partial<FencingContext>): this {
    this.assume(around);
    this.operation.membersChanged(this.#around.members);
    return this;
  }

  get ends(): readonly string[] {
    return this.results.map(({ outcome, devices, reason }) => `${outcome} [${devices.join()}] ${reason}`.trim());
  }

  get running(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.timers);
  }
}

const member = { members: ['n1', 'n2', 'n3'], isTargetAlive: true, isTargetInContact: true };
const lost = { members: ['n1', 'n2'], isTargetAlive: false, isTargetInContact: false };

test('each phase has its own timers, and none is left at the end', () => {
  const scene = new Scene({ delayMs: 10 }, member);
  expect(scene.running).toEqual({ query: 120 });
  expect(scene.offered('a').running).toEqual({ step: 132, total: 132 });
  expect(scene.performed('ok').running).toEqual({ gone: 50 });
  expect(scene.change(lost).running).toEqual({});
  expect(scene.results).toEqual([{ outcome: 'ok', devices: ['a'], executor: 'n2', reason: '' }]);
  expect(scene.others).toEqual(['query', 'planned', 'attempted true']);
});

describe('a timeout', () => {
  test('of the query starts with the offers so far, and a late offer is used after a failure', () => {
    const scene = new Scene();
    scene.operation.answered('n2', [offer('a', false)]);
    expect(scene.steps).toEqual([]);
    scene.expire('query').operation.answered('n1', [offer('b')]);
    expect(scene.performed('failed').steps).toEqual(['reboot a@n2', 'reboot b@n1']);
  });

  test.for([
    ['would delay the watchdog', {}, { watchdogMs: 1000 }],
    ['would change an unfencing', { action: 'on' }, {}],
  ] as const)('of the query ignores a late offer that %s', ([, request, around]) => {
    const scene = new Scene(request, around);
    scene.operation.answered('n2', [offer('a', false)]);
    scene.expire('query').operation.answered('n1', [offer('b')]);
    expect(scene.performed('failed').steps).toEqual([expect.stringContaining('a@n2')]);
  });

  test('of a step tries the next device, and ignores the late result', () => {
    const scene = new Scene().offered('a', 'b').expire('step');
    scene.operation.performed('n2', 1, 'ok', '');
    expect(scene.ends).toEqual([]);
    expect(scene.performed('failed').ends).toEqual([
      expect.stringMatching(/^timedOut \[\] .*n2 did not answer.*failed/u),
    ]);
  });

  test('of the whole operation fails it', () => {
    const scene = (): Scene => new Scene({ levels: [['a', 'b']] }).offered('a', 'b').performed('ok');
    expect(scene().expire('total').ends).toEqual(['timedOut [] timed out after 240 ms']);
  });
});

describe('a success of the device', () => {
  test('is rejected if the target keeps responding, and the next device gets a new timeout', () => {
    const scene = new Scene({}, member).offered('a', 'b').performed('ok').expire('gone');
    expect(scene.others).toContain('successRejected');
    expect([scene.steps.at(-1), scene.running]).toEqual(['reboot b@n2', { step: 120, total: 240 }]);
  });

  test('counts if the target has been silent since the attempt began, even if it has rebooted', () => {
    const rebooted = (): Scene => new Scene({}, member).offered('a', 'b').change(lost).change(member);
    expect(rebooted().performed('ok').ends).toEqual(['ok [a]']);
    expect(rebooted().performed('failed').performed('ok').ends).toEqual([]);
  });

  test.for([
    ['unfencing', { action: 'on' }, member],
    ['a disabled check', {}, { ...member, goneTimeoutMs: 0 }],
  ] as const)('needs no silence with %s', ([, request, around]) => {
    expect(new Scene(request, around).offered('a').performed('ok').ends).toEqual(['ok [a]']);
  });

  test('with a second disk message counts, although the target has outlived the first', () => {
    const scene = new Scene({ levels: [['disk'], ['disk']] }).offered('disk').change(member).performed('failed');
    expect(scene.change(lost).performed('ok').ends).toEqual(['ok [disk]']);
  });

  test('with a disk message that the target has outlived leads to the next device', () => {
    const scene = new Scene().offered('disk', 'a').change(member).performed('ok').change(lost);
    expect(Object.keys(scene.running).toSorted()).toEqual(['step', 'total']);
    expect(scene.performed('ok').ends).toEqual(['ok [a]']);
  });
});

describe('a cancelled operation', () => {
  const cancelled = (scene: Scene): Scene => {
    scene.operation.cancel('rejoined');
    return scene;
  };

  test('ends immediately while it is querying', () => {
    expect(cancelled(new Scene()).ends).toEqual(['refused [] rejoined']);
  });

  test('waits for its device, and does not blame it for a failure', () => {
    const scene = cancelled(new Scene().offered('a', 'b'));
    expect(scene.ends).toEqual([]);
    expect(scene.performed('failed').ends).toEqual(['refused [] rejoined']);
    expect(scene.others).not.toContain('attempted false');
    expect(cancelled(new Scene().offered('a')).performed('ok').ends).toEqual(['ok [a]']);
  });

  test('does not blame a device whose target keeps responding', () => {
    const scene = cancelled(new Scene({}, member).offered('a').performed('ok')).expire('gone');
    expect(scene.ends).toEqual(['refused [] rejoined']);
    expect(scene.others).not.toContain('successRejected');
  });

  test('switches off no further power supply, and restores the first', () => {
    const scene = cancelled(new Scene({ levels: [['a', 'b']] }).offered('a', 'b')).performed('ok');
    expect(scene.performed('failed').performed('ok').steps).toEqual(['off a@n2', 'on a@n2', 'on b@n2']);
    expect(scene.ends).toEqual(['refused [] rejoined']);
  });
});

describe('the wait for the watchdog', () => {
  const waiting = (around: Partial<FencingContext> = {}, client = 'te'): Scene =>
    new Scene({ client }, { watchdogMs: 1000, silentMs: 300, ...around }).offered();

  test('counts the earlier silence, but starts again when a member leaves', () => {
    expect(waiting().running).toEqual({ watchdog: 700, total: 1120 });
    expect(waiting().others).not.toContain('resetTarget');
    expect(waiting(member).change(lost).running).toEqual({ watchdog: 1000, total: 1200 });
    expect(waiting({ members: ['n1', 'n2', 'n4'] }).change(lost).running['watchdog']).toBe(700);
  });

  describe('after an operator has had a member reset', () => {
    const inquorate = (): Scene => waiting(member, 'root').change({ ...lost, watchdogMs: 0, isQuorate: false });

    test('pauses without quorum, and then counts the whole timeout again', () => {
      const scene = inquorate();
      expect(scene.running).toEqual({ total: 1120 });
      expect(scene.change({ watchdogMs: 1000, isQuorate: true }).running).toEqual({ watchdog: 1000, total: 1200 });
      expect(scene.expire('watchdog').results).toMatchObject([{ outcome: 'ok' }]);
    });

    test('does not succeed without quorum, without a reliable watchdog, or after the member has returned', () => {
      expect(inquorate().expire('total').results).toMatchObject([{ outcome: 'timedOut' }]);
      expect(inquorate().change({ isQuorate: true }).results).toMatchObject([{ outcome: 'failed' }]);
      const returned = inquorate().change(member);
      expect(returned.results).toMatchObject([{ outcome: 'refused' }]);
      expect(returned.others).toContain('targetReturned');
    });
  });

  test('succeeds in the name of this node', () => {
    expect(waiting().expire('watchdog').results).toMatchObject([{ outcome: 'ok', executor: 'n1' }]);
  });

  test('fails if the watchdog can no longer be relied on at its end, even without a change of members', () => {
    const scene = waiting().assume({ watchdogMs: 0 }).expire('watchdog');
    expect(scene.ends).toEqual([expect.stringMatching(/^failed .*no longer applies/u)]);
  });

  test.for([
    ['te', member, 'refused [] cancelled: n3 has rejoined'],
    ['root', member, 'failed [] watchdog'],
    ['te', { watchdogMs: 0, isQuorate: false }, 'refused [] cancelled: the watchdog wait starts again'],
    ['root', { watchdogMs: 0, isQuorate: false }, 'failed [] watchdog'],
    ['te', { watchdogMs: 0 }, 'no longer applies'],
  ] as const)('that %s has requested ends on %j', ([client, change, end]) => {
    expect(waiting({}, client).change(change).ends).toEqual([expect.stringContaining(end)]);
  });
});

test('a confirmation from elsewhere ends the operation once', () => {
  const { operation, results } = new Scene().offered('a');
  for (const reason of ['first', 'second']) operation.confirm(['manual'], reason);
  expect(results).toEqual([{ outcome: 'ok', devices: ['manual'], reason: 'first' }]);
});
