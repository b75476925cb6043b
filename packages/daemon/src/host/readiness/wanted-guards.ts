/** Decides which units have a start guard on this node, and whether the cluster is running them here. */
import { type Cib, type ResourceHistory, resourceIdOf } from '@systole/cib';
import { mayRun, nodeState } from '@systole/crm';
import type { UnitService } from '@systole/diagnostics/findings/service-units';
import type { Units } from '@systole/diagnostics/findings/unit-facts';
import { guardedWith } from '@systole/diagnostics/findings/unit-hazards';
import type { Presence } from '@systole/machine/units/start-guards';
import { executionStatus } from '@systole/ra';

function presenceIn(entry: ResourceHistory): Presence {
  const once = entry.operations.filter(({ intervalMs }) => intervalMs === 0);
  if (once.length === 0 || once.some(({ status }) => status === executionStatus.pending)) return 'unknown';
  return mayRun(entry) ? 'running' : 'stopped';
}

/** Several instances or resources may share a unit. */
const combined = (presences: readonly Presence[]): Presence =>
  (['running', 'unknown'] as const).find((one) => presences.includes(one)) ?? 'stopped';

/** By resource. */
export function presencesOn(cib: Cib, node: string): ReadonlyMap<string, Presence> {
  const byResource = Map.groupBy(nodeState(cib, node)?.history ?? [], ({ id }) => resourceIdOf(id));
  return new Map([...byResource].map(([id, entries]) => [id, combined(entries.map(presenceIn))]));
}

/** A node's maintenance releases none, because the cluster may start the service elsewhere: after a stop, or while this node is down. */
export const guardedServices = (services: readonly UnitService[]): readonly UnitService[] =>
  services.filter(
    ({ unit, preventsExternalStart, isReleased, mayRunElsewhere }) =>
      unit !== undefined && preventsExternalStart && (!isReleased || mayRunElsewhere),
  );

/** By unit. Outside maintenance, that of a job counts as stopped everywhere, because its agent opens the guard for each run. */
export function wantedGuards(
  cib: Cib,
  node: string,
  services: readonly UnitService[],
  units: Units,
): ReadonlyMap<string, Presence> {
  const wanted = new Map<string, Presence>();
  const guarded = guardedServices(services);
  const presences = guarded.length === 0 ? undefined : presencesOn(cib, node);
  for (const { id, unit = '', isJob, isReleased } of guarded) {
    const presence = isJob && !isReleased ? 'stopped' : (presences?.get(id) ?? 'unknown');
    for (const name of guardedWith(unit, services, units).filter((one) => !isJob || one === unit))
      wanted.set(name, combined([presence, wanted.get(name) ?? 'stopped']));
  }
  return wanted;
}
