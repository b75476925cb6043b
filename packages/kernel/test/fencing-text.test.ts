import { expect, test } from 'vitest';
import {
  causeAfterFencing,
  deviceOfAttempt,
  failedAttempt,
  failedOperationCause,
  isFailedOperationCause,
  lostNodeCause,
  withoutRepeatedAttempts,
} from '../src/fencing-text.ts';

test('the cause of a completed fencing no longer warns of running resources', () => {
  expect(causeAfterFencing(lostNodeCause)).toBe('it was lost without shutting down');
  expect(causeAfterFencing('it was lost, and its resources may still run')).toBe('it was lost');
});

test('a failed operation is recognized as a cause', () => {
  expect(isFailedOperationCause(failedOperationCause('stop', 'db', 'timed out'))).toBe(true);
  expect(isFailedOperationCause(lostNodeCause)).toBe(false);
});

test('a failed attempt names its device', () => {
  expect(deviceOfAttempt(failedAttempt('pdu', 'no node can use it for n3'))).toBe('pdu');
  expect(deviceOfAttempt(failedAttempt('pdu', 'timed out', 'n1'))).toBe('pdu');
});

test('attempts that failed for the same reason are listed once', () => {
  const attempts = [
    failedAttempt('pdu', 'timed out', 'n1'),
    failedAttempt('pdu', 'timed out', 'n2'),
    failedAttempt('ipmi', 'access denied', 'n1'),
  ];
  expect(withoutRepeatedAttempts(attempts.join('; '))).toBe('pdu on n1: timed out; ipmi on n1: access denied');
});
