import { instant } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { TransitionEngine, type TransitionEffect, type TransitionInput } from '../src/index.ts';

const now = instant(0);
const highestPriority = 1_000_000;
const abort = { type: 'abort', reason: 'a node is lost' } as const;

const action = (key: string, more: Partial<TransitionAction> = {}): TransitionAction => ({
  kind: 'rsc',
  operation: 'start',
  key,
  node: 'alpha',
  resource: key,
  timeoutMs: 20_000,
  parameters: {},
  meta: {},
  ...more,
});

const transition = (
  actions: readonly TransitionAction[],
  orderings: Transition['orderings'],
  settings: Partial<Transition['settings']> = {},
): Transition => ({
  actions,
  orderings,
  settings: {
    clusterDelayMs: 1000,
    fencingTimeoutMs: 60_000,
    batchLimit: 0,
    migrationLimit: -1,
    failedStopOffset: 1_000_000,
    failedStartOffset: 1_000_000,
    ...settings,
  },
});

/** Starts the transition. The result exposes the actions started since the last call, and the outcome. */
function play(graph: Transition) {
  const engine = new TransitionEngine();
  const seen: TransitionEffect[] = [];
  const give = (input: TransitionInput): void => void seen.push(...engine.step(input, now));
  give({ type: 'start', transitionId: 't', transition: graph });
  return {
    give,
    answer: (index: number, outcome: 'done' | 'failed' | 'timedOut' = 'done') =>
      give({ type: 'actionEnded', transitionId: 't', action: index, outcome }),
    begun: () => seen.filter((effect) => effect.type === 'runAction').map((effect) => effect.index),
    ended: () => seen.find((effect) => effect.type === 'transitionEnded'),
    seen,
    engine,
    keys: () => seen.filter((effect) => effect.type === 'runAction').map((effect) => effect.action.key),
    timers: () => seen.filter((effect) => effect.type === 'startTimer'),
  };
}

describe('a transition', () => {
  test('starts an action only when all its predecessors are done', () => {
    const run = play(
      transition(
        [action('stop'), action('probe'), action('start')],
        [
          [0, 2],
          [1, 2],
        ],
      ),
    );
    expect(run.begun()).toEqual([0, 1]);
    run.answer(0);
    expect(run.begun()).toEqual([0, 1]);
    run.answer(1);
    expect(run.begun()).toEqual([0, 1, 2]);
    run.answer(2);
    expect(run.ended()).toMatchObject({ outcome: 'complete', done: 3, skipped: 0 });
  });

  test('completes pseudo-actions immediately', () => {
    const run = play(
      transition(
        [action('a'), action('all', { kind: 'pseudo' }), action('b')],
        [
          [0, 1],
          [1, 2],
        ],
      ),
    );
    run.answer(0);
    expect(run.begun()).toEqual([0, 2]);
  });

  test('without actions completes immediately', () => {
    expect(play(transition([], [])).ended()).toMatchObject({ outcome: 'complete', done: 0 });
  });

  test('never starts successors of a failed action, and lets running actions finish', () => {
    const run = play(transition([action('stop'), action('start'), action('other')], [[0, 1]]));
    run.answer(0, 'failed');
    expect(run.ended()).toBeUndefined();
    run.answer(2);
    expect(run.begun()).toEqual([0, 2]);
    expect(run.ended()).toMatchObject({
      outcome: 'aborted',
      done: 1,
      failed: 1,
      skipped: 1,
      reason: 'start of stop on alpha failed',
    });
  });

  test.each([
    [0, 'start of a on alpha returned the unexpected exit code 0'],
    [1, 'start of a on alpha failed with exit code 1'],
  ])('gives the exit code %d as the reason "%s"', (exitCode, reason) => {
    const run = play(transition([action('a')], []));
    run.give({ type: 'actionEnded', transitionId: 't', action: 0, outcome: 'failed', exitCode });
    expect(run.ended()).toMatchObject({ reason });
  });

  test('continues after an action that is allowed to fail', () => {
    const run = play(transition([action('notify', { canFail: true }), action('start')], [[0, 1]]));
    run.answer(0, 'failed');
    run.answer(1);
    expect(run.ended()).toMatchObject({ outcome: 'complete' });
  });

  test('ends early when an action times out', () => {
    const run = play(transition([action('a', { timeoutMs: 5000 }), action('b')], [[0, 1]]));
    expect(run.timers()).toEqual([{ type: 'startTimer', id: 'te.t.0', delayMs: 6000, transitionId: 't', index: 0 }]);
    run.give({ type: 'timerExpired', id: 'te.t.0' });
    expect(run.ended()).toMatchObject({
      outcome: 'aborted',
      reason: 'timed out waiting for the result of start of a on alpha',
    });
  });

  test('starts nothing after an abort, and reports the first reason', () => {
    const run = play(transition([action('a'), action('b')], [[0, 1]]));
    run.give({ type: 'abort', reason: 'node lost' });
    run.give({ type: 'abort', reason: 'configuration changed' });
    run.answer(0);
    expect(run.begun()).toEqual([0]);
    expect(run.ended()).toMatchObject({ outcome: 'aborted', reason: 'node lost', skipped: 1 });
  });

  test('neither starts actions nor ends while paused, until it is resumed or aborted', () => {
    for (const next of ['resume', 'abort'] as const) {
      const run = play(transition([action('stop'), action('start')], [[0, 1]]));
      run.give({ type: 'hold' });
      run.answer(0);
      expect(run.begun()).toEqual([0]);
      expect(run.ended()).toBeUndefined();
      run.give(next === 'resume' ? { type: next } : { type: next, reason: 'a change' });
      expect(run.begun()).toEqual(next === 'resume' ? [0, 1] : [0]);
      expect(run.ended()?.outcome).toBe(next === 'resume' ? undefined : 'aborted');
    }
  });

  test('ends when nothing is left to start, even if paused', () => {
    const run = play(transition([action('stop')], []));
    run.give({ type: 'hold' });
    run.answer(0);
    expect(run.ended()?.outcome).toBe('complete');
  });

  test('starts no operation after an abort, even for a resource with the highest priority', () => {
    const run = play(transition([action('a'), action('urgent', { priority: highestPriority })], [[0, 1]]));
    run.give(abort);
    run.answer(0);
    expect(run.begun()).toEqual([0]);
  });

  test('still sends notifications for completed actions after an abort', () => {
    const run = play(
      transition(
        [
          action('promote'),
          action('promoted', { kind: 'pseudo', priority: highestPriority }),
          action('notify', { operation: 'notify', priority: highestPriority }),
          action('start'),
        ],
        [
          [0, 1],
          [1, 2],
          [0, 3],
        ],
      ),
    );
    run.give({
      type: 'abort',
      reason: 'the agent that promotes changes the configuration',
    });
    run.answer(0);
    expect(run.begun()).toEqual([0, 2]);
    run.answer(2);
    expect(run.ended()).toMatchObject({ outcome: 'aborted', skipped: 1 });
  });

  test('respects the batch limit, highest priority first', () => {
    const run = play(transition([action('a'), action('b'), action('c', { priority: 9 })], [], { batchLimit: 2 }));
    expect(run.begun()).toEqual([2, 0]);
    run.answer(2);
    expect(run.begun()).toEqual([2, 0, 1]);
  });

  test('respects the per-node operation limit', () => {
    const on = (node: string, key: string): TransitionAction => action(key, { node });
    const actions = [on('n1', 'a'), on('n1', 'b'), on('n2', 'c'), on('n1', 'd')];
    const run = play(transition(actions, [], { nodeActionLimit: 1 }));
    expect(run.begun()).toEqual([0, 2]);
    run.answer(2);
    expect(run.begun()).toEqual([0, 2]);
    run.answer(0);
    expect(run.begun()).toEqual([0, 2, 1]);
    run.answer(1);
    run.answer(3);
    expect(run.ended()).toMatchObject({ outcome: 'complete', done: 4 });
  });

  test('respects the per-node migration limit', () => {
    const migrate = (key: string, source: string, target: string): TransitionAction =>
      action(key, { operation: 'migrate_to', source, target });
    const run = play(
      transition([migrate('a', 'n1', 'n2'), migrate('b', 'n1', 'n3'), migrate('c', 'n4', 'n5')], [], {
        migrationLimit: 1,
      }),
    );
    expect(run.begun()).toEqual([0, 2]);
    run.answer(0);
    expect(run.begun()).toEqual([0, 2, 1]);
  });

  test('ignores duplicate and late results, and those of another transition', () => {
    const run = play(transition([action('a'), action('b')], [[0, 1]]));
    run.give({ type: 'actionEnded', transitionId: 'older', action: 0, outcome: 'failed' });
    run.answer(0);
    run.answer(0, 'failed');
    run.answer(1);
    expect(run.ended()).toMatchObject({ outcome: 'complete', done: 2 });
  });

  test('reports a dependency cycle', () => {
    const run = play(
      transition(
        [action('a'), action('b')],
        [
          [0, 1],
          [1, 0],
        ],
      ),
    );
    expect(run.ended()).toMatchObject({ outcome: 'failed', reason: '2 actions are blocked by a dependency cycle' });
  });
});

describe('an aborted transition with operations in flight', () => {
  function aborted(next: Transition, first = transition([action('long')], [])): ReturnType<typeof play> {
    const run = play(first);
    run.give(abort);
    run.give({ type: 'start', transitionId: 'next', transition: next });
    return run;
  }

  test('does not delay the next one, and ends when its results have arrived', () => {
    const run = aborted(transition([action('other')], []));
    expect(run.seen).toContainEqual(expect.objectContaining({ type: 'transitionAborted', transitionId: 't' }));
    expect(run.keys()).toEqual(['long', 'other']);
    expect(run.ended()).toBeUndefined();
    run.answer(0);
    expect(run.ended()).toMatchObject({ transitionId: 't', done: 1 });
    expect(run.engine.current?.id).toBe('next');
  });

  test.each([
    ['fails', { type: 'actionEnded', transitionId: 't', action: 0, outcome: 'failed' }],
    ['times out', { type: 'timerExpired', id: 'te.t.0' }],
  ] as const)('aborts the next one when an operation %s', (_, input) => {
    const run = aborted(transition([action('other'), action('later')], [[0, 1]]));
    run.give(input);
    run.give({ type: 'actionEnded', transitionId: 'next', action: 0, outcome: 'done' });
    expect(run.seen).toContainEqual(expect.objectContaining({ type: 'lateFailure' }));
    expect(run.keys()).toEqual(['long', 'other']);
  });

  test('counts towards the limits of the next one, which do not apply to fencing', () => {
    const fence = action('fence', { kind: 'fence', operation: 'reboot', node: 'beta' });
    const run = aborted(transition([action('other'), fence], [], { batchLimit: 1 }));
    expect(run.keys()).toEqual(['long', 'fence']);
    run.give({ type: 'actionEnded', transitionId: 'next', action: 1, outcome: 'done' });
    expect(run.engine.blocked()).toEqual([{ action: action('other') }]);
    run.answer(0);
    expect(run.keys()).toEqual(['long', 'fence', 'other']);
  });
});
