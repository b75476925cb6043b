import { describe, expect, test } from 'vitest';
import { holdsQuorum, makeShared, recordTurn, quorumWord } from '../../src/host/messaging/shared-state.ts';

function looked(restMs: number, word = 1) {
  const shared = makeShared();
  shared.words[quorumWord] = word;
  recordTurn(shared, restMs, [1000n, 50_000n]);
  return (laterMs: number, sleptMs = 0) =>
    holdsQuorum(shared, [BigInt(1000 + laterMs), BigInt(50_000 + laterMs + sleptMs)]);
}

describe("messaging's word on quorum", () => {
  test.for([50, 200, 500])('counts between two heartbeats %d ms apart, and not when the next is late', (restMs) => {
    const holds = looked(restMs);
    expect([0, restMs, restMs + 149, restMs + 150].map((ms) => holds(ms))).toEqual([true, true, true, false]);
  });

  test('does not count after the machine has slept', () => {
    expect(looked(50)(1, 5000)).toBe(false);
  });

  test('is no where messaging has said no', () => {
    expect(looked(50, 0)(0)).toBe(false);
  });
});
