/** Finds the services that a change has stopped, or would stop, although it did not ask for that. */
import { type Configuration, servicesOfConfiguration } from '@systole/cib';
import { isUnavailable, type Service } from '@systole/pe/services';
import { dependenciesOf } from '../decision/dependencies.ts';

/** Primitives by name, as `servicesOf` returns them. */
export type Services = ReadonlyMap<string, Service>;

/** The primitives that were up, and should still be, but are not. `configuration` is the one after the change. */
export function lostServices(before: Services, after: Services, configuration: Configuration): readonly string[] {
  const lost = [...after.values()]
    .filter((one) => !one.isFenceDevice && isUnavailable(one) && before.get(one.name)?.state === 'up')
    .map(({ name }) => name);
  if (lost.length === 0) return lost;
  const disabled = [...after.values()].filter((one) => isDisabled(one) && !isDisabled(before.get(one.name)));
  const asked = stoppedWith(
    configuration,
    disabled.map(({ name }) => name),
  );
  return lost.filter((name) => !asked.has(name));
}

const isDisabled = (service: Service | undefined): boolean =>
  service?.rows.some(({ flags }) => flags.includes('disabled') || flags.includes('target-unpromoted')) === true;

/** Stopping or demoting a resource asks for the same for the rest of its service, and for what must run on the same node. */
function stoppedWith(configuration: Configuration, ids: readonly string[]): ReadonlySet<string> {
  const services = servicesOfConfiguration(configuration);
  const colocations = dependenciesOf(configuration).constraints.filter(
    ({ kind, isMandatory }) => kind === 'colocation' && isMandatory,
  );
  const asked = new Set(ids);
  for (const id of asked) {
    for (const part of services.find((one) => one.ids.includes(id))?.ids ?? []) asked.add(part);
    for (const { primary, dependent } of colocations) if (primary === id) asked.add(dependent);
  }
  return asked;
}
