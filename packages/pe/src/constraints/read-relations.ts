/** Reads all configured constraints, and the records of the volumes. A constraint with an error is reported and ignored as a whole. */
import { evaluateRule, isSoleCopyId, promotionBansOf } from '@systole/cib';
import type { ClusterState, Message } from '../observe/cluster-state.ts';
import { readColocation } from './colocations.ts';
import { readLocation } from './locations.ts';
import { withNeededInstances } from './needed-instances.ts';
import { readOrder } from './orders.ts';
import { References, type Resolved } from './references.ts';
import type { ColocationRelation, LocationRelation, OrderRelation, Relations, TicketRelation } from './relations.ts';
import { readTicket, ticketMessages } from './tickets.ts';

export function readRelations(observed: ClusterState): Relations {
  let recheckBy: number | undefined;
  const noteChange = (at: number): void => {
    if (at > observed.now) recheckBy = Math.min(at, recheckBy ?? at);
  };
  const state = { ...observed, ruleContext: { ...observed.ruleContext, noteChange } };
  const references = new References(state);
  const locations: LocationRelation[] = [];
  const colocations: ColocationRelation[] = [];
  const orders: OrderRelation[] = [];
  const tickets: TicketRelation[] = [];
  const messages: Message[] = [];
  const collect = <T>(id: string, relations: Resolved<T>, into: T[]): void => {
    if (relations.ok) for (const relation of relations.value) into.push(relation);
    else messages.push({ level: 'error', text: `constraint ${id} is ignored: ${relations.error}` });
  };

  // Only for feature set 16, whose records are constraints. They count only through `promotionBansOf`.
  const configured = state.cib.configuration.constraints.filter(({ id }) => !isSoleCopyId(id));
  for (const constraint of [...configured, ...promotionBansOf(state.cib)]) {
    const { id, lifetime = [] } = constraint;
    if (lifetime.length > 0 && !lifetime.some((rule) => evaluateRule(rule, state.ruleContext))) continue;
    switch (constraint.kind) {
      case 'location':
        collect(id, readLocation(constraint, references, state), locations);
        break;
      case 'colocation':
        collect(id, readColocation(constraint, references), colocations);
        break;
      case 'order':
        collect(id, readOrder(constraint, references), orders);
        break;
      case 'ticket':
        collect(id, readTicket(constraint, references, state), tickets);
        messages.push(...ticketMessages(constraint, state));
        break;
    }
  }
  const locationsOf = Map.groupBy(locations, ({ resource }) => resource);
  const ticketsOf = Map.groupBy(tickets, ({ resource }) => resource);
  return {
    locations,
    locationsOf,
    colocations,
    orders: withNeededInstances(state, orders),
    tickets,
    ticketsOf,
    recheckBy,
    messages,
  };
}
