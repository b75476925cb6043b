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

const isOnOtherNode = ({ status }: Cib, resource: string, node: string): boolean =>
  status.nodes.some(
    ({ id, name = id, history }) =>
      name !== node && history.some((entry) => entry.id === resource && presenceIn(entry) !== 'stopped'),
  );

/** A node's maintenance releases only the services that no other node is running, or starting. */
export const guardedServices = (cib: Cib, node: string, services: readonly UnitService[]): readonly UnitService[] =>
  services.filter(
    ({ id, unit, preventsExternalStart, isReleased, mayRunElsewhere }) =>
      unit !== undefined && preventsExternalStart && (!isReleased || (mayRunElsewhere && isOnOtherNode(cib, id, node))),
  );

/** By unit. That of a job counts as stopped everywhere, because its agent opens the guard for each run. */
export function wantedGuards(
  cib: Cib,
  node: string,
  services: readonly UnitService[],
  units: Units,
): ReadonlyMap<string, Presence> {
  const wanted = new Map<string, Presence>();
  const guarded = guardedServices(cib, node, services);
  const presences = guarded.length === 0 ? undefined : presencesOn(cib, node);
  for (const { id, unit = '', isJob } of guarded) {
    const presence = isJob ? 'stopped' : (presences?.get(id) ?? 'unknown');
    for (const name of guardedWith(unit, services, units).filter((one) => !isJob || one === unit))
      wanted.set(name, combined([presence, wanted.get(name) ?? 'stopped']));
  }
  return wanted;
}
