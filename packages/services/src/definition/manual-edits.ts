/** Lists what the resources of a service have, or lack, in comparison with its stored definition. */
import {
  type Configuration,
  configuredNames,
  constraintPurpose,
  hidden,
  maskValue,
  namedResources,
  type Resource,
  resourcesWithin,
  type ServiceParts,
  unconditionalValues,
} from '@systole/cib';
import { isOwnConstraint } from './database-resources.ts';
import { describeDifference, differences } from './differences.ts';
import { hasEffectOnValues } from './effects.ts';
import { layoutOf } from './layout.ts';
import { mapOptions } from './options.ts';
import { resourcesOf } from './resources.ts';
import type { LoadedService } from './stored.ts';

/** Commands and the cluster itself write these. */
const isState = (name: string): boolean =>
  /^(?:systole-|target-role$|is-managed$|maintenance$|data-(?:node|mounts)$|restart-calls$)/.test(name);

function settingsOf(resource: Resource | undefined): ReadonlyMap<string, string> {
  const pairs = [resource?.parameters ?? [], resource?.meta ?? []].flatMap((sets) => [...unconditionalValues(sets)]);
  const operations = (resource?.kind === 'primitive' ? resource.operations.list : []).flatMap((one) => {
    const { name, role, interval, timeout, onFail } = one;
    const values = Object.entries({ interval: interval === '0s' ? undefined : interval, timeout, 'on-fail': onFail });
    return values.flatMap(([field, value]) =>
      value === undefined ? [] : [[`op ${name} ${role === undefined ? '' : `${role} `}${field}`, value] as const],
    );
  });
  return new Map([...pairs.filter(([name]) => !isState(name)), ...operations]);
}

/** One line for each edit, without secrets. A service without a stored definition has none. */
export function manualEdits(
  configuration: Configuration,
  service: ServiceParts,
  { stored, current, facts, isStored }: LoadedService,
): readonly string[] {
  if (!isStored) return [];
  // An edit that an option can express is listed only as that option.
  const plans = [current, mapOptions((key) => (hasEffectOnValues(key) ? stored : current)[key])].map((definition) => {
    const { top, own, addresses } = resourcesOf(definition, facts);
    return new Map([top, ...own, ...addresses].map((one) => [one.id, settingsOf(one)]));
  });
  const { top, own, addresses } = layoutOf(configuration, service);
  const names = configuredNames(configuration);
  const values = [...new Set([top, ...own, ...addresses])].flatMap((resource) => {
    const [live, [planned, unedited]] = [settingsOf(resource), plans.map((plan) => plan.get(resource?.id ?? ''))];
    return [...new Set([...live.keys(), ...(planned?.keys() ?? [])])].flatMap((name) => {
      const [before, after] = [planned?.get(name), live.get(name)];
      // An adopted database may have its files on the clone. The option covers both places.
      if (name === 'standby-files' && current.database !== undefined) return [];
      // The agents read an absent switch as false.
      if (before === undefined && after === 'false' && current.database !== undefined) return [];
      // A user who sees the value masked cannot compare it.
      if (before === after || unedited?.get(name) === after || after?.includes(hidden) === true) return [];
      const shown = (value: string | undefined): string => (value === undefined ? '(none)' : maskValue(name, value));
      return `${names.of(resource?.id ?? service.name)} ${name}: ${shown(before)} → ${shown(after)}`;
    });
  });
  const members = (top === undefined ? [] : resourcesWithin(top)).filter(
    (one) => one.kind === 'primitive' && ![...own, ...addresses].includes(one),
  );
  const constraints = configuration.constraints.filter(
    (one) =>
      constraintPurpose(one) === undefined &&
      namedResources(one).some((id) => service.ids.includes(id)) &&
      !(current.database !== undefined && isOwnConstraint(one, service)),
  );
  return [
    ...differences(stored, current).map(describeDifference),
    ...values,
    ...[...members, ...constraints].map(({ kind, id }) => `${kind} ${id} was added`),
  ];
}
