import { expect, test } from 'vitest';
import { describeAttempts } from '../src/fencing/attempt-text.ts';

test('nodes that got the same response from a device share a sentence', () => {
  const attempts = [
    { device: 'pdu', reason: 'timed out', executor: 'n1' },
    { device: 'ipmi', reason: 'timed out', executor: 'n1' },
    { device: 'pdu', reason: 'timed out', executor: 'n2' },
    { device: 'watchdog', reason: 'the target is still responding' },
  ];
  expect(describeAttempts(attempts)).toEqual([
    'pdu on n1, n2: timed out',
    'ipmi on n1: timed out',
    'watchdog: the target is still responding',
  ]);
});
