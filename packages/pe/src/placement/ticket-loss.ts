/** What follows for a resource when this site does not hold its ticket. */
import type { Constraints, TicketRelation } from '../constraints/relations.ts';
import type { Cause } from '../observe/cause.ts';
import { type Instance, type Node, primitivesOf } from '../observe/cluster-state.ts';

const isMissing = ({ isGranted, isStandby }: TicketRelation): boolean => !isGranted || isStandby;

export const forbidsRunning = (relation: TicketRelation): boolean =>
  isMissing(relation) && (relation.role !== 'Promoted' || relation.lossPolicy === 'stop');

export const forbidsPromotion = (relation: TicketRelation): boolean =>
  isMissing(relation) && relation.role === 'Promoted';

export interface TicketLoss {
  readonly ticketFencing: ReadonlyMap<Node, Cause>;
  readonly frozen: ReadonlySet<Instance>;
}

/** Standby is the graceful way to give up a ticket, so only a revocation fences or freezes. */
export function ticketLoss({ tickets }: Constraints): TicketLoss {
  const ticketFencing = new Map<Node, Cause>();
  const frozen = new Set<Instance>();
  for (const { ticket, resource, role, lossPolicy, isGranted } of tickets) {
    if (isGranted) continue;
    for (const primitive of primitivesOf(resource)) {
      for (const copy of primitive.copies) {
        if (role !== undefined && copy.role !== role) continue;
        if (lossPolicy === 'freeze') frozen.add(primitive);
        if (lossPolicy === 'fence')
          ticketFencing.set(copy.node, { type: 'ticketRevoked', ticket, resource: primitive.id });
      }
    }
  }
  return { ticketFencing, frozen };
}
