/** Decides where the units that `service add` has disabled are enabled again when that command is undone. */
import type { ConfigurationRow, DisabledUnits } from '@systole/api';
import { allPrimitives, type Configuration, type Procedure, servicesOfConfiguration } from '@systole/cib';
import { programOf } from '@systole/diagnostics/findings/programs';
import type { ServiceAddition } from '../steps/steps.ts';

export function disabledBy({ kind, data }: Procedure): DisabledUnits | undefined {
  if (kind !== 'service-add' || data?.['input'] === undefined) return undefined;
  const { name: service, outside = [] } = JSON.parse(data['input']) as Partial<ServiceAddition>;
  const units = outside.flatMap(({ target: { unit }, enabled: nodes }) =>
    unit === undefined || nodes.length === 0 ? [] : { unit, nodes },
  );
  return service === undefined || units.length === 0 ? undefined : { service, units };
}

export interface Enabling {
  readonly service: string;
  readonly unit: string;
  /** Empty if no node is known to have the service's data. */
  readonly nodes: readonly string[];
}

/**
 * A service that runs on one node is enabled only where it is running, because any other node would boot with a second copy. A stopped
 * one is enabled nowhere: it may have moved with its data since it was added.
 *
 * @param rows The changes that are reverted.
 */
export function unitsToEnable(
  rows: readonly ConfigurationRow[],
  [before, after]: readonly [Configuration, Configuration],
  activeNodes: (primitive: string) => readonly string[],
): readonly Enabling[] {
  const disabled = new Map(rows.flatMap((row) => (row.disabled ? [[row.disabled.service, row.disabled.units]] : [])));
  const kept = allPrimitives(after.resources).map((one) => programOf(one)?.value);
  return servicesOfConfiguration(before).flatMap(({ name: service, servers, isCloned }) => {
    const active = [...new Set(servers.flatMap(activeNodes))];
    const own = allPrimitives(before.resources).flatMap((one) =>
      servers.includes(one.id) ? programOf(one)?.value : [],
    );
    return (disabled.get(service) ?? [])
      .filter(({ unit }) => own.includes(unit) && !kept.includes(unit))
      .map(({ unit, nodes }) => ({ service, unit, nodes: isCloned ? nodes : active.length === 1 ? active : [] }));
  });
}
