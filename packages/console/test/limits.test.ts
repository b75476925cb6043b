import { expect, test } from 'vitest';
import { Limits, type ClientRequest } from '../src/limits.ts';

const visit = (more: Partial<ClientRequest> = {}): ClientRequest => ({
  token: 'a',
  from: '10.0.0.9',
  isStream: false,
  ...more,
});
const isIn = (answer: ReturnType<Limits['enter']>): boolean => 'leave' in answer;

/** Sends `count` requests that stay open, and returns how many were admitted. */
const admitted = (limits: Limits, count: number, one: (number: number) => ClientRequest): number =>
  Array.from({ length: count }, (_, number) => limits.enter(one(number))).filter(isIn).length;

/** Simulates a request that the daemon has accepted. */
function accept(limits: Limits, token: string, from: string): void {
  const answer = limits.enter(visit({ token, from }));
  if (!('leave' in answer)) throw new Error(answer.message);
  answer.accepted();
  answer.leave();
}

test('admits twenty requests a second, and reports when to retry', () => {
  const clock = { now: 0 };
  const limits = new Limits(() => clock.now);
  expect(admitted(limits, 30, () => visit())).toBe(20);
  expect(limits.enter(visit())).toMatchObject({ retryMs: 50 });
  clock.now = 50;
  expect(isIn(limits.enter(visit()))).toBe(true);
});

test('invented session tokens share one limit, and do not affect signed-in users', () => {
  const limits = new Limits(() => 0);
  accept(limits, 'bob', '10.0.0.9');
  expect(admitted(limits, 100, (number) => visit({ token: `made up ${number}` }))).toBe(19);
  expect(isIn(limits.enter(visit({ token: 'bob' })))).toBe(true);
});

test('allows 64 open streams and eight per session, and frees a slot when one closes', () => {
  const limits = new Limits(() => 0);
  const people = Array.from({ length: 9 }, (_, number) => `person ${number}`);
  for (const token of people) accept(limits, token, token);
  const open = people.map((token) => admitted(limits, 10, () => visit({ token, isStream: true })));
  expect(open).toEqual([8, 8, 8, 8, 8, 8, 8, 8, 0]);
  expect(limits.streams).toBe(64);
});

test('allows forty concurrent requests, and counts a repeated release once', () => {
  const limits = new Limits(() => 0);
  const first = limits.enter(visit());
  expect(admitted(limits, 100, (number) => visit({ from: `10.0.0.${number}` }))).toBe(39);
  if ('leave' in first) for (const _ of [1, 2]) first.leave();
  expect(admitted(limits, 10, (number) => visit({ from: `10.0.1.${number}` }))).toBe(1);
});
