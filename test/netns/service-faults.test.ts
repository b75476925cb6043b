/** The service fault table. CI runs a few cells, the gate a larger sample, and the search the rest. */
import { describe, expect, test } from 'vitest';
import { faults } from '../service-faults/faults.ts';
import { gatedFaults, knownFailures, setups } from '../service-faults/table.ts';
import { runFaults } from '../service-faults/trial.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { isFullRun, tooSlow } from '../support/tier.ts';
import { notHere } from './cluster.ts';

/** Debian's PostgreSQL has a launcher unit, stores data, and is the most demanding of the set-ups. */
const inCi = { setup: 'database', faults: new Set(['process killed', 'move', 'restart on every node']) };

describe.for(setups.filter((setup) => gatedFaults(setup).length > 0))('the service fault table: $name', (setup) => {
  const skipped = skipIf(
    setup.name === inCi.setup ? undefined : tooSlow,
    notHere,
    needs('/lib/systemd/systemd', 'ipmi_sim', 'fence_ipmilan', ...setup.needs).unmet,
  );
  test('every cell follows the rules, except for the known failures', { ...skipped, timeout: 6_600_000 }, async () => {
    const selected = isFullRun ? gatedFaults(setup) : faults.filter(({ name }) => inCi.faults.has(name));
    for await (const { fault, violations } of runFaults(setup, selected, await buildDebianPackage())) {
      const known = knownFailures.find((one) => one.setup === setup.name && one.fault === fault);
      const label = `${fault}: ${JSON.stringify(violations)}${known === undefined ? '' : `; known to fail because ${known.reason}`}`;
      expect.soft(Object.keys(violations), label).toEqual(known?.rules ?? []);
    }
  });
});
