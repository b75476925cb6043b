/**
 * Finds the services that are down, for alerts. The DC sends the whole list each
 * time, so that the next DC knows what has already been reported.
 */
import { type Cib, policyInput, resourceIdOf } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import { readClusterState, servicesIn } from '@systole/pe';
import { failingChecks, isDown, isUnavailable, keepsFailingCheck, type Service } from '@systole/pe/services';
import type { AlertEvent } from '../contract/alert-event.ts';
import type { Outages } from '../contract/messages.ts';
import { degradedResources } from './degraded-resources.ts';

/** An operator who has taken over a service may stop it without being paged. */
const isTakenOver = ({ rows }: Service): boolean =>
  rows.every(({ flags }) => flags.includes('unmanaged') || flags.includes('maintenance'));

/** Whether the service is between the stop and the start of a move or restart. A slow first start interrupts nobody. */
function isInterrupted({ status }: Cib, { state, rows }: Service): boolean {
  if (state !== 'changing') return false;
  const ids = new Set(rows.map(({ id }) => resourceIdOf(id)));
  return status.nodes.some(({ history }) =>
    history.some(
      ({ id, operations }) =>
        ids.has(resourceIdOf(id)) && operations.some(({ operation }) => operation === 'stop' || operation === 'demote'),
    ),
  );
}

export interface FoundOutages extends Outages {
  /** An outage may begin or end without any change to the CIB. */
  readonly needsRecheck: boolean;
  /** The services that are being moved or restarted, and are not known to be down. That is an outage if it lasts. */
  readonly interrupted: readonly string[];
}

/**
 * The report for the members, or undefined if nothing is or was down. `known` lists the resources that were down at the
 * last check.
 */
export function outagesIn(cib: Cib, known: readonly string[], at: Epoch, timeZone: string): FoundOutages | undefined {
  const clusterState = readClusterState(policyInput(cib, true), { now: at, timeZone });
  const byName = servicesIn(clusterState);
  const services = [...byName.values()];
  const degraded = degradedResources(
    cib,
    services.flatMap(({ rows }) => rows),
    at,
  );
  const wasDown = new Set(known);
  const isFailing = (service: Service): boolean => failingChecks(service, degraded).length > 0;
  const down = services.filter((service) =>
    wasDown.has(service.name)
      ? isUnavailable(service) || isFailing(service)
      : (isDown(service) || keepsFailingCheck(service, degraded, at)) && !isTakenOver(service),
  );
  const needsRecheck = down.some(({ state }) => state === 'crash-loop') || services.some(isFailing);
  const interrupted = services.filter((one) => !down.includes(one) && isInterrupted(cib, one) && !isTakenOver(one));
  if (down.length + interrupted.length + known.length === 0 && !needsRecheck) return undefined;
  const names = down.map(({ name }) => name);
  return {
    type: 'outages',
    needsRecheck,
    interrupted: interrupted.map(({ name }) => name),
    down: names,
    begun: names.filter((name) => !wasDown.has(name)),
    ended: known.filter((name) => !names.includes(name) && byName.get(name)?.state === 'up'),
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
