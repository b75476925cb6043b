/** Asks systemd on this machine what could interfere with the cluster's services, and adds what the other nodes report. */
import { existsSync } from 'node:fs';
import type { StatusReport, UnitHazard } from '@systole/api';
import { type Cib, configuredNames } from '@systole/cib';
import { unitServices } from '@systole/diagnostics/findings/service-units';
import { inspectUnits } from '@systole/diagnostics/findings/unit-facts';
import { type DescribedHazard, describeHazards, unitHazards } from '@systole/diagnostics/findings/unit-hazards';
import { guardDirectory } from '@systole/ra/unit-files';
import { runFileSync } from '@systole/machine/system/run-file';
import { clusterTimeZone } from './time-zone.ts';

const SYSTEMCTL_TIMEOUT_MS = 10_000;

export const systemctlOutput = (...args: readonly string[]): Promise<string> =>
  Promise.resolve(runFileSync('systemctl', args, { timeout: SYSTEMCTL_TIMEOUT_MS }).stdout);

/** The daemon's own report may be a few seconds old. */
export async function localHazards(cib: Cib, node: string): Promise<readonly UnitHazard[]> {
  if (!existsSync('/run/systemd/system')) return [];
  const services = unitServices(cib, node, { now: Date.now(), timeZone: clusterTimeZone() });
  const units = await inspectUnits(
    services.flatMap((service) => service.units),
    systemctlOutput,
  );
  return unitHazards(services, units, existsSync(guardDirectory));
}

/** The status reports stray copies as findings, so they are left out. */
export async function clusterHazards(cib: Cib, { node, nodes }: StatusReport): Promise<readonly DescribedHazard[]> {
  const own = await localHazards(cib, node);
  const current = nodes.map((row) => (row.name === node ? { name: node, unitHazards: own } : row));
  return describeHazards(current, configuredNames(cib.configuration)).filter(({ kind }) => kind !== 'stray');
}
