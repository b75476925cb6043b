/** A command whose `safety` names a simulated command relies on the careless simulated operator to run that command. */
import { expect, test } from 'vitest';
import { planFor, quickLimits } from '../../packages/simulator/src/plan/plan-from-seed.ts';
import { commandsByPath } from './offered-commands.ts';

test('the careless operator runs every simulated command that the command tree names', () => {
  const drawn = Array.from({ length: 1500 }, (_, seed) => planFor(seed, { ...quickLimits, isCareless: true }))
    .flatMap(({ entries }) => entries)
    .flatMap(({ fault }) => (fault.kind === 'operator' ? [fault.command] : []))
    .map((command) => (command.type === 'procedure' ? `procedure ${command.kind}` : command.type));
  const missing = [...commandsByPath].flatMap(([path, { safety }]) =>
    typeof safety === 'string' || drawn.includes(safety.simulatedAs) ? [] : [`${path}: ${safety.simulatedAs}`],
  );
  expect(missing).toEqual([]);
});
