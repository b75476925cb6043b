/**
 * Finds the services that are down, for alerts. The DC sends the whole list each
 * time, so that the next DC knows what has already been reported.
 */
import { type Cib, policyInput } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import { readClusterState, servicesIn } from '@systole/pe';
import { isDown, isUnavailable, type Service } from '@systole/pe/services';
import type { AlertEvent } from '../contract/alert-event.ts';
import type { Outages } from '../contract/messages.ts';

/** An operator who has taken over a service may stop it without being paged. */
const isTakenOver = ({ rows }: Service): boolean =>
  rows.every(({ flags }) => flags.includes('unmanaged') || flags.includes('maintenance'));

/**
 * The report for the members, or undefined if nothing is or was down. `known` lists the resources that were down at the
 * last check. `hasCrashLoop` means that an outage may end without any change to the CIB.
 */
export function outagesIn(
  cib: Cib,
  known: readonly string[],
  at: Epoch,
  timeZone: string,
): (Outages & { readonly hasCrashLoop: boolean }) | undefined {
  const clusterState = readClusterState(policyInput(cib, true), { now: at, timeZone });
  const services = servicesIn(clusterState);
  const wasDown = new Set(known);
  const down = [...services.values()]
    .filter((service) =>
      wasDown.has(service.name) ? isUnavailable(service) : isDown(service) && !isTakenOver(service),
    )
    .map(({ name }) => name);
  if (down.length === 0 && known.length === 0) return undefined;
  const begun = down.filter((name) => !wasDown.has(name));
  const hasCrashLoop = down.some((name) => services.get(name)?.state === 'crash-loop');
  return {
    type: 'outages',
    hasCrashLoop,
    down,
    begun,
    ended: known.filter((name) => services.get(name)?.state === 'up'),
  };
}

/** `id` builds an event's id from its index. */
export const outageEvents = (
  { begun, ended }: Outages,
  dc: string,
  id: (index: number) => string,
): readonly AlertEvent[] =>
  [...begun, ...ended].map((resource, index) => ({
    kind: 'outage',
    id: id(index),
    node: dc,
    resource,
    isOver: index >= begun.length,
  }));
