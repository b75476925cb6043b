/** Plans `service remove`. */
import {
  type Cib,
  type Configuration,
  copyKeepersOf,
  diff,
  type ServiceParts,
  servicesOfConfiguration,
} from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { setRole } from '@systole/language/edits/resource-meta';
import { operationTimeouts } from '../parts.ts';
import type { ServiceRemoval } from '../steps/steps.ts';
import type { VolumeRelease } from '../steps/volume-tasks.ts';
import { nodesOf } from './database-layout.ts';
import { edited } from './draft-edits.ts';
import { definitionOf } from './stored.ts';

const clusterMarginMs = 60_000;

/** @throws SystoleError `refused` if another service starts after this one, and would lose what it needs. */
export function needNoDependents(configuration: Configuration, name: string): void {
  for (const { name: dependent, needs } of servicesOfConfiguration(configuration)) {
    const need = needs.find(({ service }) => service === name);
    if (need === undefined) continue;
    const release =
      need.isSetting || need.isWith
        ? sh`systole service set ${dependent} --unset ${need.isSetting ? `needs=${name}` : 'with'}`
        : sh`systole configure delete ${need.order}`;
    throw new SystoleError(
      'refused',
      `${dependent} needs ${name}. If it no longer does, run: ${release}. To remove ${name} anyway, use --force`,
    );
  }
}

export const withStopped = (cib: Cib, { tops }: ServiceParts): Cib => ({
  ...cib,
  configuration: edited(cib.configuration, (draft) => setRole(draft, tops, 'Stopped')),
});

export function planRemoval(cib: Cib, service: ServiceParts, volume?: VolumeRelease): ServiceRemoval {
  const { name, ids } = service;
  const { startMs, stopMs } = operationTimeouts(cib.configuration, name);
  const definition = definitionOf(cib.configuration, name);
  const resource = definition.database && ids.find((id) => copyKeepersOf(cib.configuration).has(id));
  return {
    name,
    ids,
    stop: diff(cib, withStopped(cib, service)),
    timeoutMs: startMs + stopMs + clusterMarginMs,
    ...(volume !== undefined && { volume }),
    ...(resource !== undefined && { database: { resource, nodes: nodesOf(definition) } }),
  };
}
