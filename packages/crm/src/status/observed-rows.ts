/**
 * Corrects the resource rows where the observed state differs from what the policy engine assumes. With
 * `on-fail=ignore`, for example, the engine treats a failed operation as a success, and so considers a dead service
 * started.
 */
import { type Cib, isLapsed, isTicketHeld, resourceIdOf } from '@systole/cib';
import { type ClusterState, readConstraints, type ResourceStatusRow, ticketDependents } from '@systole/pe';
import { newestOf } from './may-run.ts';
import { nodeState } from './node-state.ts';
import { lastFailureId } from './operations.ts';

export interface ObservedRow extends Omit<ResourceStatusRow, 'flags'> {
  readonly flags: readonly string[];
  /** For a stopped resource: the ticket that it needs, directly or through a colocation or order constraint. */
  readonly ticket?: string;
}

/** Whether a row with these flags counts as an outage if it is stopped. Alerts and metrics must agree on this. */
export const isMeantToRun = (flags: readonly string[]): boolean =>
  !['disabled', 'removed', 'awaits-ticket'].some((flag) => flags.includes(flag));

/** `now` is in seconds since the Unix epoch. */
export function observedRows(
  rows: readonly ResourceStatusRow[],
  { clusterState, cib, now }: { readonly clusterState: ClusterState; readonly cib: Cib; readonly now: number },
): readonly ObservedRow[] {
  const hasTickets = cib.configuration.constraints.some(({ kind }) => kind === 'ticket');
  const tickets = hasTickets ? ticketDependents(readConstraints(clusterState)) : undefined;
  return rows.map((row) => {
    if (row.flags.includes('failure-ignored') && isFailing(cib, row)) return { ...row, failed: true };
    const ticket = row.role === 'Stopped' ? tickets?.get(row.inside ?? resourceIdOf(row.id)) : undefined;
    if (ticket === undefined) return row;
    return { ...row, ticket, flags: isElsewhere(cib, ticket, now) ? [...row.flags, 'awaits-ticket'] : row.flags };
  });
}

/** Whether no operation has succeeded on the resource's node since its last failure. */
function isFailing(cib: Cib, { id, inside, nodes }: ResourceStatusRow): boolean {
  const [name, places] = inside === undefined ? [id, nodes] : [inside, [id]];
  return places.some((node) =>
    (nodeState(cib, node)?.history ?? []).some(({ id: own, operations }) => {
      if (own !== name && resourceIdOf(own) !== name) return false;
      const failure = operations.find((record) => record.id === lastFailureId(own));
      return failure !== undefined && newestOf(operations)?.callId === failure.callId;
    }),
  );
}

/** Whether this site is not meant to hold the ticket now, as opposed to having lost it without a known successor. */
function isElsewhere({ status }: Cib, id: string, now: number): boolean {
  const ticket = status.tickets.find((each) => each.id === id);
  if (ticket === undefined) return true;
  if (ticket.isGranted === true) return ticket.isStandby === true && isTicketHeld(ticket, now);
  return !isLapsed(ticket);
}
