/** Looks up a service by its name, and applies the resource commands to all its parts. */
import { type Configuration, type ServiceParts, servicesOfConfiguration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '../draft/draft.ts';
import { noSuch } from '../text/suggest.ts';
import { clearPlacement } from './placement.ts';
import { setRole } from './resource-meta.ts';

/** @throws SystoleError if there is no such service. */
export function serviceNamed(configuration: Configuration, name: string): ServiceParts {
  const all = servicesOfConfiguration(configuration);
  const found = all.find(({ ids }) => ids.includes(name));
  if (found === undefined)
    throw noSuch(
      'service',
      name,
      all.map((one) => one.name),
    );
  if (found.name !== name)
    throw new SystoleError('invalid', `${name} is part of the service ${found.name}; specify that name`);
  return found;
}

/** Also starts the parts that were stopped individually. */
export function startService(draft: Draft, name: string): void {
  setRole(draft, serviceNamed(draft.finish(), name).ids, 'Started');
}

/** Its addresses are released. A replicated volume keeps running, so that its copies stay in sync. */
export function stoppedWith(configuration: Configuration, name: string): readonly string[] {
  const { addressTops, readAddress } = serviceNamed(configuration, name);
  return [name, ...addressTops, ...(readAddress === undefined ? [] : [readAddress.id])];
}

export const stopService = (draft: Draft, name: string): void =>
  setRole(draft, stoppedWith(draft.finish(), name), 'Stopped');

/** The move of a stateless service is a constraint on its address. */
export function clearService(draft: Draft, name: string, node?: string): void {
  for (const top of serviceNamed(draft.finish(), name).tops) clearPlacement(draft, top, node);
}
