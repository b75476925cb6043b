/** What depends on tickets, and whether the loss of a ticket would really stop it. */
import { INFINITY } from '@systole/cib';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import type { Instance } from '../cluster-state/nodes-and-instances.ts';
import type { Constraints, TicketRule } from './constraint.ts';

interface TicketUse {
  readonly ticket: string;
  /** Something that needs the ticket is active. */
  readonly isActive: boolean;
  /** Why the loss policy could not stop what needs the ticket; absent if it could. */
  readonly obstacle?: string;
}

const leaves = (instance: Instance): readonly Instance[] =>
  instance.children.length === 0 ? [instance] : instance.children.flatMap(leaves);

/** One entry for each ticket that a constraint names. */
export function ticketUses(clusterState: ClusterState, { tickets }: Constraints): readonly TicketUse[] {
  return [...Map.groupBy(tickets, ({ ticket }) => ticket)].map(([ticket, rules]) => {
    const obstacle = rules.map((rule) => obstacleTo(rule, clusterState)).find((each) => each !== undefined);
    const isActive = rules.some(({ resource, role }) =>
      leaves(resource).some((leaf) => leaf.activeNodes.length > 0 && (role !== 'Promoted' || leaf.role === 'Promoted')),
    );
    return { ticket, isActive, ...(obstacle === undefined ? {} : { obstacle }) };
  });
}

/** What is stopped counts as well: an operator may start by hand what the cluster does not manage. */
function obstacleTo({ id, resource, lossPolicy }: TicketRule, { options, nodes }: ClusterState): string | undefined {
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
 * The primitives that cannot run without a ticket, with that ticket, by configuration id: those that a constraint names, and
 * those that must run with or after them. A ticket that only the promoted role needs keeps just its followers from running.
 */
export function ticketDependents({ tickets, colocations, orders }: Constraints): ReadonlyMap<string, string> {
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
      .filter(({ score, dependentRole }) => score >= INFINITY && dependentRole !== 'Promoted')
      .map(({ primary, primaryRole, dependent }) => ({
        primary,
        needsPromotion: primaryRole === 'Promoted',
        dependent,
      })),
    ...orders.flatMap(({ first, then, effects }) =>
      first.type === 'action' &&
      then.type === 'action' &&
      then.action === 'start' &&
      first.action !== 'stop' &&
      effects.includes('unrunnableFirstBlocks')
        ? [{ primary: first.resource, needsPromotion: first.action === 'promote', dependent: then.resource }]
        : [],
    ),
  ];
  for (let known = -1; known !== started.size && tickets.length > 0;) {
    known = started.size;
    for (const { primary, needsPromotion, dependent } of links) {
      const id = leaves(primary).at(-1)?.configId ?? '';
      const ticket = started.get(id) ?? (needsPromotion ? promoted.get(id) : undefined);
      if (ticket !== undefined) add(started, dependent, ticket);
    }
  }
  return started;
}
