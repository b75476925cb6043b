import { parseReplication, type ReachabilityVerdict } from '@systole/cib';
import { expect, test } from 'vitest';
import { judgeStandby, type StandbyFacts } from '../src/report/database-standbys.ts';

const judged = (report: string, facts: Partial<StandbyFacts> = {}) =>
  judgeStandby({
    reported: parseReplication(report) ?? { state: 'invalid' },
    score: '100',
    isPassive: false,
    seenLagS: undefined,
    maxLagS: 10,
    reachability: undefined,
    ...facts,
  });

const lost: ReachabilityVerdict = { state: 'unreachable', reason: 'no-answer', cause: 'timed out', callId: 1 };
const never: ReachabilityVerdict = { state: 'unverified', reason: 'only-others-reached', callId: 1 };

test.for<[string, Partial<StandbyFacts>, string]>([
  ['in-sync', {}, 'yes'],
  ['in-sync lag=4s', {}, 'yes'],
  ['in-sync', { score: '-INFINITY' }, 'no'],
  ['in-sync', { isPassive: true }, 'no'],
  ['asynchronous', { score: undefined }, 'no'],
  ['in-sync', { seenLagS: 10 }, 'no'],
  ['in-sync', { seenLagS: 10, maxLagS: 30 }, 'yes'],
  ['catching-up lag=4096B: WAL replay is more than 15 s behind', {}, 'last resort'],
  ['broken: WAL replay is paused', {}, 'last resort'],
  ['in-sync', { reachability: { ...lost, isAvoided: true } }, 'last resort'],
  ['in-sync', { reachability: { ...never, isAvoided: true } }, 'last resort'],
  ['in-sync', { reachability: lost }, 'yes'],
  ['in-sync', { reachability: never }, 'yes'],
])('a standby that reports %s, with %j, can be promoted: %s', ([report, facts, expected]) => {
  const { isPromotable, isLastResort } = judged(report, facts);
  expect([isPromotable, isLastResort === true]).toEqual([expected === 'yes', expected === 'last resort']);
});

test("the agent's reason is kept, and its codes are not", () => {
  expect(judged('catching-up lag=30s: applying its backlog [code=intact]', { score: '-INFINITY' })).toEqual({
    state: 'catching-up',
    lagSeconds: 30,
    cause: 'applying its backlog',
    isPromotable: false,
  });
});

test('the lag is what the primary reports for this standby, unless the standby reports it', () => {
  expect(judged('catching-up', { seenLagS: 30 }).lagSeconds).toBe(30);
  expect(judged('catching-up lag=7s', { seenLagS: 30 }).lagSeconds).toBe(7);
  expect(judged('catching-up').lagSeconds).toBeUndefined();
});
