/**
 * Resolves the configured constraints against the cluster state. A constraint that cannot be resolved is ignored and
 * reported, so that one mistake does not disable the others.
 */
import { unreachable } from '@systole/kernel';
import type { Instance } from '../cluster-state/nodes-and-instances.ts';
import { earlier, type Recheck, type ClusterState } from '../cluster-state/cluster-state.ts';
import { readColocation } from './colocation.ts';
import type { ColocationRule, Constraints, LocationRule, OrderGate, OrderRelation, TicketRule } from './constraint.ts';
import { readLocation } from './location.ts';
import { parseCommand } from './order.ts';
import { referencesIn } from './references.ts';
import { readTicket } from './ticket.ts';

export function readConstraints(clusterState: ClusterState): Constraints {
  const references = referencesIn(clusterState);
  const locations: LocationRule[] = [];
  const colocations: ColocationRule[] = [];
  const orders: OrderRelation[] = [];
  const gates: OrderGate[] = [];
  const tickets: TicketRule[] = [];
  let recheck: Recheck | undefined;
  const noteChange = (at: number): void => {
    recheck = earlier(recheck, { at, reason: 'location rule evaluation' });
  };
  for (const constraint of clusterState.cib.configuration.constraints) {
    switch (constraint.kind) {
      case 'location':
        append(locations, readLocation(constraint, clusterState, references, noteChange));
        break;
      case 'colocation': {
        const read = readColocation(constraint, references);
        append(colocations, read.colocations);
        append(orders, read.orders);
        break;
      }
      case 'order': {
        const read = parseCommand(constraint, references);
        append(orders, read.orders);
        append(gates, read.gates);
        break;
      }
      case 'ticket':
        append(tickets, readTicket(constraint, clusterState, references));
        break;
      default:
        unreachable(constraint);
    }
  }
  return {
    locations,
    locationsOf: byResource(locations),
    colocations,
    orders,
    gates,
    tickets,
    ticketsOf: byResource(tickets),
    messages: references.messages,
    ...(recheck === undefined ? {} : { recheck }),
  };
}

function append<T>(to: T[], more: readonly T[]): void {
  for (const each of more) to.push(each);
}

function byResource<T extends { readonly resource: Instance }>(
  rules: readonly T[],
): ReadonlyMap<Instance, readonly T[]> {
  const index = new Map<Instance, T[]>();
  for (const rule of rules) {
    const known = index.get(rule.resource);
    if (known === undefined) index.set(rule.resource, [rule]);
    else known.push(rule);
  }
  return index;
}
