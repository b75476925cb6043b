/**
 * Compares a service from `service add --data --disk` with the hand-made DRBD example: how long a client's writes fail during a planned
 * move, and after the primary has lost power. Each runs on two guest kernels with IPMI fencing and an arbiter.
 *
 *   npm run bench -- volume [--trials N] [--package FILE]
 *
 * Requires root, User-Mode Linux and what the service fault table needs.
 */
import { parseArgs } from 'node:util';
import { sideBySide } from '../lab/figures.ts';
import { drbd } from '../service-faults/setups/drbd.ts';
import { addAsCommand, formWithArbiter, volume } from '../service-faults/setups/volume.ts';
import { fromTable } from '../service-faults/soak.ts';
import { type Cell, runFaults } from '../service-faults/trial.ts';
import { buildVersion } from '../support/build.ts';

/** The example runs a plain command too. */
const replicated = { ...volume, configure: addAsCommand };

const measured = [
  { name: 'planned move', inject: fromTable('move') },
  { name: 'failover', inject: fromTable('power cut, and the node returns') },
];

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { trials: { type: 'string', default: '3' }, package: { type: 'string' } },
  });
  const debianPackage = values.package ?? (await buildVersion()).debianPackage;
  const faults = measured.flatMap((fault) => Array.from({ length: Number(values.trials) }, () => fault));
  const cells: Cell[] = [];
  for (const setup of [replicated, { ...drbd, form: formWithArbiter }])
    cells.push(...(await Array.fromAsync(runFaults(setup, faults, debianPackage))));
  for (const [fault, trials] of Map.groupBy(cells, (cell) => cell.fault)) {
    const seconds = [...Map.groupBy(trials, ({ setup }) => setup)].map(
      ([setup, own]) => [setup, own.map(({ outageMs }) => outageMs / 1000)] as const,
    );
    const broken = trials.flatMap(({ setup, violations }) =>
      Object.values(violations).map((text) => `${setup}: ${text}`),
    );
    console.log([`${fault}, in seconds`, sideBySide(seconds, 1), ...broken].join(' | '));
  }
}
