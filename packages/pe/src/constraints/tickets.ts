/** Reduces a ticket constraint to one relation for each resource, with the ticket's current state. */
import type { TicketDependency } from '@systole/cib';
import { ok } from '@systole/kernel';
import type { ClusterState, Message } from '../observe/cluster-state.ts';
import { type References, type Resolved, roleFilter, setOf } from './references.ts';
import type { TicketRelation } from './relations.ts';

export function readTicket(
  constraint: TicketDependency,
  references: References,
  state: ClusterState,
): Resolved<TicketRelation> {
  const sets = references.resolve(constraint.sets ?? [setOf(constraint.resource ?? '')]);
  if (!sets.ok) return sets;
  const { id, ticket } = constraint;
  const { isGranted = false, isStandby = false } = state.tickets.get(ticket) ?? {};
  const policy = cannotFence(constraint, state) ? 'stop' : constraint.lossPolicy;
  return ok(
    sets.value.flatMap((set) => {
      const role = roleFilter(set.role ?? constraint.role);
      const lossPolicy = policy ?? (role === 'Promoted' ? 'demote' : 'stop');
      return set.members.map((resource) => ({ id, ticket, resource, role, lossPolicy, isGranted, isStandby }));
    }),
  );
}

export function ticketMessages(constraint: TicketDependency, state: ClusterState): readonly Message[] {
  if (!cannotFence(constraint, state)) return [];
  const text = `constraint ${constraint.id} uses loss-policy "stop" instead of "fence" because fencing is disabled`;
  return [{ level: 'error', text }];
}

const cannotFence = ({ lossPolicy }: TicketDependency, { options }: ClusterState): boolean =>
  lossPolicy === 'fence' && !options.isFencingEnabled;
