/** The service fault table. CI runs a few cells, the gate a larger sample, and the search the rest. */
import { describe, expect, test } from 'vitest';
import { faultsIn, knownFailures, setups } from '../service-faults/table.ts';
import { runFaults } from '../service-faults/trial.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const samples = setups.flatMap((setup) =>
  [
    { setup, selected: faultsIn('ci', setup), title: 'that CI samples' },
    { setup, selected: faultsIn('gate', setup), title: 'that the gate samples' },
  ].filter(({ selected }) => selected.length > 0),
);

describe.for(samples)('the service fault table: $setup.name', ({ setup, selected, title }) => {
  const skipped = skipIf(notHere, needs('/lib/systemd/systemd', 'ipmi_sim', 'fence_ipmilan', ...setup.needs).unmet);
  test(
    `every cell ${title} follows the rules, except for the known failures`,
    { ...skipped, timeout: 6_600_000 },
    async () => {
      for await (const { fault, violations } of runFaults(setup, selected, await buildDebianPackage())) {
        const known = knownFailures.find((one) => one.setup === setup.name && one.fault === fault);
        const label = `${fault}: ${JSON.stringify(violations)}${known === undefined ? '' : `; known to fail because ${known.reason}`}`;
        expect.soft(Object.keys(violations), label).toEqual(known?.rules ?? []);
      }
    },
  );
});
