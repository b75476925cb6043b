/**
 * Writes the orders of `--needs`. An order that is not symmetrical delays only starts. Instances that are running keep running,
 * and keep their address, while the other service fails over.
 */
import { type Configuration, type Order, type ServiceParts, servicesOfConfiguration, withPurpose } from '@systole/cib';
import type { Draft } from '@systole/language/draft/draft';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import { edited, freeId } from './draft-edits.ts';
import { readSettings } from './settings.ts';

/** Clients reach a clone at its address, which follows a healthy instance or the primary. */
function awaitedPart(
  configuration: Configuration,
  needed: ServiceParts,
): Pick<Order, 'first' | 'firstAction' | 'thenAction'> {
  const [address] = needed.addressTops;
  if (address !== undefined) return { first: address };
  const isPromotable = needed.isCloned && !readSettings(configuration, needed).isStateless;
  return { first: needed.name, ...(isPromotable && { firstAction: 'promote', thenAction: 'start' }) };
}

function putOrder(draft: Draft, id: string, dependent: string, awaited: ReturnType<typeof awaitedPart>): void {
  // oxlint-disable-next-line no-thenable -- the name of a field of an order constraint
  const order: Order = { kind: 'order', id, orderKind: 'Mandatory', ...awaited, then: dependent, symmetrical: false };
  draft.update({ kind: 'constraint', id, value: withPurpose(order, 'needs') });
}

export function withNeeds(configuration: Configuration, name: string, wanted: readonly string[]): Configuration {
  const services = servicesOfConfiguration(configuration);
  const current = serviceNamed(configuration, name).needs.filter(({ isSetting }) => isSetting);
  const kept = current.filter(({ service, isAfterVolume }) => wanted.includes(service) && !isAfterVolume);
  return edited(configuration, (draft) => {
    draft.remove(current.filter((one) => !kept.includes(one)).map(({ order }) => order));
    for (const other of wanted.filter((one) => !kept.some(({ service }) => service === one))) {
      if (other === name) throw refused(`${name} cannot need itself`);
      const needed = serviceNamed(configuration, other);
      if (prerequisitesOf(other, services).has(name))
        throw refused(`${name} cannot need ${other}, which needs ${name}`);
      putOrder(draft, freeId(draft, `${name}-after-${other}`), name, awaitedPart(configuration, needed));
    }
  });
}

/** Before a clone loses its last address, its dependents begin to wait for the clone. Their orders would be deleted otherwise. */
export function redirectNeeds(draft: Draft, configuration: Configuration, needed: ServiceParts): void {
  if (needed.addressTops.length === 0) return;
  const awaited = awaitedPart(configuration, { ...needed, addressTops: [] });
  for (const { name, needs } of servicesOfConfiguration(configuration))
    for (const { service, order, isSetting } of needs)
      if (isSetting && service === needed.name) putOrder(draft, order, name, awaited);
}

function prerequisitesOf(name: string, services: readonly ServiceParts[]): ReadonlySet<string> {
  const found = new Set([name]);
  for (const one of found)
    for (const { service } of services.find((each) => each.name === one)?.needs ?? []) found.add(service);
  return found;
}
