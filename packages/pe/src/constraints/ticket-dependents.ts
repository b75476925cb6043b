/** Determines which resources depend on each ticket, and whether losing the ticket would actually stop them. */
import { INFINITY } from '@systole/cib';
import type { ClusterState, Instance } from '../observe/cluster-state.ts';
import type { Constraints, TicketRelation } from './relations.ts';

interface TicketUse {
  readonly ticket: string;
  /** At least one resource that requires the ticket is active. */
  readonly isActive: boolean;
  /** Why the loss policy could not stop the dependent resources; absent if it could. */
  readonly obstacle?: string;
}

const leaves = (instance: Instance): readonly Instance[] =>
  instance.children.length === 0 ? [instance] : instance.children.flatMap(leaves);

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
  if (options.isFencingEnabled && !options.hasFencing) return 'fencing is enabled, but there is no fence device';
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

/**
 * Maps the configuration id of each primitive that cannot be started, or promoted, without a ticket to that ticket.
 * Includes the resources named in ticket constraints and those that must run with or after them.
 */
export function ticketDependents({
  tickets,
  colocations,
  orders,
}: Constraints): Readonly<Record<'started' | 'promoted', ReadonlyMap<string, string>>> {
  const started = new Map<string, string>();
  const promoted = new Map<string, string>();
  const add = (to: Map<string, string>, instance: Instance, ticket: string): void => {
    const siblings: readonly Instance[] = instance.parent?.kind === 'group' ? instance.parent.children : [instance];
    const affected = siblings.slice(siblings.indexOf(instance));
    for (const { configId } of affected.flatMap(leaves)) if (!to.has(configId)) to.set(configId, ticket);
  };
  for (const { ticket, resource, role } of tickets) add(role === 'Promoted' ? promoted : started, resource, ticket);
  const links = [
    ...colocations
      .filter(({ score }) => score >= INFINITY)
      .map(({ primary, primaryRole, dependent, dependentRole }) => ({
        primary,
        needsPromotion: primaryRole === 'Promoted',
        dependent,
        to: dependentRole === 'Promoted' ? promoted : started,
      })),
    ...orders
      .filter(
        ({ kind, firstAction, thenAction, quorum }) =>
          kind === 'mandatory' &&
          ['start', 'promote'].includes(thenAction) &&
          firstAction !== 'stop' &&
          quorum === undefined,
      )
      .flatMap(({ first, firstAction, then, thenAction }) =>
        first.flatMap((primary) =>
          then.map((dependent) => ({
            primary,
            needsPromotion: firstAction === 'promote',
            dependent,
            to: thenAction === 'promote' ? promoted : started,
          })),
        ),
      ),
  ];
  for (let known = -1; known !== started.size + promoted.size && tickets.length > 0;) {
    known = started.size + promoted.size;
    for (const { primary, needsPromotion, dependent, to } of links) {
      const id = leaves(primary).at(-1)?.configId ?? '';
      const ticket = started.get(id) ?? (needsPromotion ? promoted.get(id) : undefined);
      if (ticket !== undefined) add(to, dependent, ticket);
    }
  }
  return { started, promoted };
}
