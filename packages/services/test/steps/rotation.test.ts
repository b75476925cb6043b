import type { Rotation } from '@systole/procedures/preparation-task';
import { expect, test } from 'vitest';
import { rotationPhases } from '../../src/steps/rotation.ts';

const accepts = (server: Rotation, client: Rotation): boolean => [server.used, server.accepted].includes(client.used);

test('nodes that are one phase apart accept each other, wherever the previous rotation has stopped', () => {
  const first = { used: 'initial' };
  for (const from of [first, ...rotationPhases({ from: first, to: 'a' }).map(([, rotation]) => rotation)]) {
    const phases = rotationPhases({ from, to: 'b' }).map(([, rotation]) => rotation);
    for (const [index, next] of phases.entries()) {
      const before = phases[index - 1] ?? from;
      expect([accepts(before, next), accepts(next, before)]).toEqual([true, true]);
    }
    expect(phases.at(-1)).toEqual({ used: 'b' });
  }
});

test('an interrupted rotation is awaited first, because some nodes may not have reached its phase', () => {
  const from = { used: 'a', accepted: 'initial' };
  expect(rotationPhases({ from, to: 'b' })[0]?.[1]).toEqual(from);
});
