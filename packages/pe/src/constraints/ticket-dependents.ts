/** Determines which resources depend on each ticket, and whether losing the ticket would actually stop them. */
import { lacksFencing } from '../configuration/options.ts';
import type { ClusterState } from '../observe/cluster-state.ts';
import { type HeldBack, heldBackBy, leaves } from './held-back.ts';
import type { Constraints, TicketRelation } from './relations.ts';

interface TicketUse {
  readonly ticket: string;
  /** At least one resource that requires the ticket is active. */
  readonly isActive: boolean;
  /** Why the loss policy could not stop the dependent resources; absent if it could. */
  readonly obstacle?: string;
}

/** One entry for each ticket that is used in a constraint. */
export function ticketUses(clusterState: ClusterState, { tickets }: Constraints): readonly TicketUse[] {
  return [...Map.groupBy(tickets, ({ ticket }) => ticket)].map(([ticket, rules]) => {
    const obstacle = rules.map((rule) => obstacleTo(rule, clusterState)).find((each) => each !== undefined);
    const isActive = rules.some(({ resource, role }) =>
      leaves(resource).some((leaf) => leaf.activeNodes.length > 0 && (role !== 'Promoted' || leaf.role === 'Promoted')),
    );
    return { ticket, isActive, ...(obstacle === undefined ? {} : { obstacle }) };
  });
}

/** Stopped resources count too, because an operator may start an unmanaged resource manually. */
function obstacleTo(
  { id, resource, lossPolicy }: TicketRelation,
  { options, nodes }: ClusterState,
): string | undefined {
  if (options.isMaintenance) return 'the cluster is in maintenance';
  if (lossPolicy === 'freeze') return `constraint ${id} has loss-policy=freeze`;
  if (lacksFencing(options)) return 'fencing is enabled, but there is no fence device';
  for (const { configId, activeNodes, isBlocked, isMaintenance, isManaged } of leaves(resource)) {
    const node = activeNodes.find((each) => each.isMaintenance);
    if (node !== undefined) return `${configId} runs on ${node.name}, which is in maintenance`;
    if (isBlocked) return `${configId} is blocked`;
    if (isMaintenance) return `${configId} is in maintenance`;
    if (!isManaged) return `${configId} is unmanaged`;
  }
  const absent = nodes.find(({ isMaintenance, isOnline }) => isMaintenance && !isOnline);
  return absent === undefined ? undefined : `${absent.name} is offline in maintenance`;
}

/** The primitives that cannot be started, or promoted, without a ticket, each with that ticket. */
export const ticketDependents = (constraints: Constraints): HeldBack =>
  heldBackBy(
    constraints.tickets.map(({ ticket, resource, role }) => ({ cause: ticket, resource, role })),
    constraints,
  );
