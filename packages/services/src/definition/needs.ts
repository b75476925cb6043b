/** Decides what the orders of `--needs` wait for. */
import { type Configuration, constraintPurpose, type ServiceParts, servicesOfConfiguration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import { isPromotable } from './adoption.ts';
import { layoutOf } from './layout.ts';
import { type Dependency, orderOf } from './resources.ts';

/** Clients reach a clone at its address, which follows a healthy instance or the primary. */
function awaitedPart(configuration: Configuration, needed: ServiceParts): Dependency['awaited'] {
  const [address] = needed.addressTops;
  if (address !== undefined) return { first: address };
  const hasPrimary = needed.isCloned && isPromotable(layoutOf(configuration, needed));
  return { first: needed.name, ...(hasPrimary && { firstAction: 'promote', thenAction: 'start' }) };
}

function neededService(configuration: Configuration, name: string, option: string): ServiceParts {
  try {
    return serviceNamed(configuration, name);
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    throw new SystoleError(error.code, error.message, { details: { ...error.details, option } });
  }
}

/** @throws SystoleError if there is no such service, or if the two would need each other. */
export function awaitedBy(
  configuration: Configuration,
  name: string,
  other: string,
  option: 'needs' | 'with',
): Dependency['awaited'] {
  if (other === name) throw refused(`${name} cannot need itself`, { option });
  const needed = neededService(configuration, other, option);
  if (prerequisitesOf(other, servicesOfConfiguration(configuration)).has(name))
    throw refused(`${name} cannot need ${other}, which needs ${name}`, { option });
  return awaitedPart(configuration, needed);
}

/** Before a clone loses its last address, its dependents begin to wait for the clone. Their orders would be deleted otherwise. */
export function redirectNeeds(draft: Draft, configuration: Configuration, needed: ServiceParts): void {
  if (needed.addressTops.length === 0) return;
  const awaited = awaitedPart(configuration, { ...needed, addressTops: [] });
  for (const { name, needs } of servicesOfConfiguration(configuration))
    for (const { service, order: id, isSetting } of needs)
      if (isSetting && service === needed.name)
        draft.update({ kind: 'constraint', id, value: orderOf(name, { id, awaited }) });
  for (const one of configuration.constraints.filter((each) => constraintPurpose(each) === 'with')) {
    const { id } = one;
    if (one.kind === 'order' && needed.addressTops.includes(one.first ?? ''))
      draft.update({ kind: 'constraint', id, value: { ...one, ...awaited } });
    if (one.kind === 'colocation' && needed.addressTops.includes(one.primary ?? ''))
      draft.update({ kind: 'constraint', id, value: { ...one, primary: needed.name } });
  }
}

function prerequisitesOf(name: string, services: readonly ServiceParts[]): ReadonlySet<string> {
  const found = new Set([name]);
  for (const one of found)
    for (const { service } of services.find((each) => each.name === one)?.needs ?? []) found.add(service);
  return found;
}
