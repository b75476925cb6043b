import { describe, expect, test } from 'vitest';
import { holdsQuorum, makeShared, recordTurn, quorumWord } from '../../src/host/messaging/shared-state.ts';

function looked(restMs: number, word = 1) {
  const shared = makeShared();
  shared.words[quorumWord] = word;
  recordTurn(shared, restMs, [1000n, 50_000n]);
  return (laterMs: number, sleptMs = 0) =>
    holdsQuorum(shared, [BigInt(1000 + laterMs), BigInt(50_000 + laterMs + sleptMs)]);
}

describe("messaging's shared quorum state", () => {
  test.for([50, 200, 500])('is valid between two heartbeats %d ms apart, but not once the next is late', (restMs) => {
    const holds = looked(restMs);
    expect([0, restMs, restMs + 149, restMs + 150].map((ms) => holds(ms))).toEqual([true, true, true, false]);
  });

  test('is invalid after the machine was suspended', () => {
    expect(looked(50)(1, 5000)).toBe(false);
  });

  test('is false if messaging reports no quorum', () => {
    expect(looked(50, 0)(0)).toBe(false);
  });
});
