/**
 * Standard failure scenarios, run with the production code on simulated machines. Each test checks the order of events.
 */
import { expect, test } from 'vitest';
import { missing, scenario } from './scenario.ts';

test('a node that loses power is fenced before its service starts elsewhere', () => {
  const result = scenario({ kind: 'power', node: 1, forMs: 8000 });
  expect(result.violation).toBeUndefined();
  expect(
    missing(
      result,
      /^n1 web: started → stopped \(power off\)/,
      /^node\.lost: n1 is lost/,
      /^quorum\.held/,
      /^transition\.started: .*; cause: n1 is lost/,
      /^fencing\.requested: fencing n1/,
      /^node\.fenced: n1 was fenced/,
      /^n[23] agent start of web .*begins/,
      /^operation\.done: start of web/,
      /^transition\.ended: .* complete/,
    ),
  ).toEqual([]);
  // Covers the 350 ms heartbeat timeout, the view change and planning, but not the fence device.
  expect(result.after('fencing.requested')).toBeLessThan(450);
});

test.for([1, 2, 3])('the loss of n%d is the cause of the next transition, even if it was the DC', (node) => {
  const { lines } = scenario({ kind: 'power', node, forMs: 8000 });
  expect(lines.find((line) => line.startsWith('transition.started'))).toContain(`cause: n${node} is lost`);
});

test("standby moves a node's service without fencing", () => {
  const result = scenario({ kind: 'operator', command: { type: 'standby', node: 1 } });
  expect(result.violation).toBeUndefined();
  expect(
    missing(
      result,
      /cib\.changed/,
      /^transition\.started: .*; cause: a configuration change/,
      /^n1 agent stop of web .*begins/,
      /^operation\.done: stop of web on n1/,
      /^n[23] agent start of web .*begins/,
      /^operation\.done: start of web on n[23]/,
    ),
  ).toEqual([]);
  expect(result.lines.some((line) => line.startsWith('fencing.'))).toBe(false);
});

test('a crashed service is restarted in place', () => {
  const result = scenario({ kind: 'serviceDies', resource: 'web' });
  expect(result.violation).toBeUndefined();
  expect(
    missing(
      result,
      /^resource\.failed: monitor .* of web on n1 failed: not running/,
      /^n1 agent stop of web .*begins/,
      /^n1 agent start of web .*begins/,
      /^operation\.done: start of web on n1 done/,
    ),
  ).toEqual([]);
});

test('a hung node is fenced before its service starts elsewhere', () => {
  const result = scenario({ kind: 'pause', node: 1, forMs: 3000 });
  expect(result.violation).toBeUndefined();
  expect(
    missing(
      result,
      /^node\.lost: n1 is lost/,
      /^fencing\.requested: fencing n1/,
      /^n1 power off: fenced/,
      /^n[23] agent start of web .*begins/,
    ),
  ).toEqual([]);
});

test('an isolated node starts nothing, and is fenced before its service starts elsewhere', () => {
  const result = scenario({ kind: 'partition', side: [1], forMs: 6000 });
  expect(result.violation).toBeUndefined();
  expect(
    missing(
      result,
      /^quorum\.lost/,
      /^fencing\.requested: fencing n1/,
      /^node\.fenced: n1/,
      /^n[23] agent start of web .*begins/,
    ),
  ).toEqual([]);
  expect(result.lines.some((line) => line.startsWith('fencing.requested: fencing n2'))).toBe(false);
  expect(result.lines.some((line) => line.startsWith('fencing.requested: fencing n3'))).toBe(false);
});

test('a graceful shutdown moves services first, without fencing', () => {
  const result = scenario({ kind: 'leave', node: 1, forMs: 5000 });
  expect(result.violation).toBeUndefined();
  expect(
    missing(
      result,
      /^node\.leaving/,
      /^transition\.started: .*; cause: attributes of n1: shutdown/,
      /^operation\.done: stop of web on n1/,
      /^node\.left: n1 has left/,
    ),
  ).toEqual([]);
  expect(missing(result, /^operation\.done: stop of web on n1/, /^n[23] agent start of web .*begins/)).toEqual([]);
  expect(result.lines.some((line) => line.startsWith('fencing.'))).toBe(false);
});

test('after a daemon crash, no second instance starts until the first is stopped or found', () => {
  const result = scenario({ kind: 'crash', node: 1, forMs: 200 });
  expect(result.violation).toBeUndefined();
});

test('after a total power loss, acknowledged changes survive and the service restarts', () => {
  const result = scenario(
    { kind: 'operator', command: { type: 'parameter', resource: 'web', value: 7 } },
    { kind: 'powerAll', forMs: 3000 },
  );
  expect(result.violation).toBeUndefined();
  expect(missing(result, /^FAULT powerAll/, /^quorum\.held/, /^operation\.done: start of web/)).toEqual([]);
});
