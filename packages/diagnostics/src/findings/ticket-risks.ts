/**
 * Finds leased tickets whose loss policy cannot be enforced. The results appear in the status and as warnings after a
 * command.
 */
import type { Diagnostic } from '@systole/kernel';
import {
  type Cib,
  isBoothTicket,
  isPinnedTicket,
  isTicketHeld,
  siteTicketNames,
  ticketExpiry,
  type TicketState,
} from '@systole/cib';
import { type ClusterState, readConstraints, ticketUses } from '@systole/pe';

export interface TicketRisk extends Diagnostic<'error' | 'warning'> {
  readonly ticket: string;
  /** Whether the voters will pin the ticket shortly, provided that they are reachable. */
  readonly awaitsPin: boolean;
}

/** @param now Unix time in seconds. */
export function ticketRisks({ status }: Cib, clusterState: ClusterState, now: number): readonly TicketRisk[] {
  const leased = status.tickets.filter(
    (ticket) => isBoothTicket(ticket) || ticket.other?.[siteTicketNames.term] !== undefined,
  );
  if (leased.length === 0) return [];
  return ticketUses(clusterState, readConstraints(clusterState)).flatMap(({ ticket: id, isActive, obstacle }) => {
    const ticket = leased.find((each) => each.id === id);
    const risk = ticket === undefined || obstacle === undefined ? undefined : riskOf(ticket, obstacle, isActive, now);
    return risk === undefined ? [] : [{ ticket: id, awaitsPin: false, ...risk }];
  });
}

function riskOf(
  ticket: TicketState,
  obstacle: string,
  isActive: boolean,
  now: number,
): (Pick<TicketRisk, 'level' | 'text'> & Partial<TicketRisk>) | undefined {
  const { id } = ticket;
  if (isPinnedTicket(ticket)) {
    const text = `ticket ${id} is pinned to this site, because ${obstacle}: there is no automatic failover to another site`;
    return { level: 'warning', text };
  }
  if (!isTicketHeld(ticket, now)) {
    const text = `resources that depend on ticket ${id} are running here without it and cannot be stopped, because ${obstacle}: they may be running at two sites`;
    return isActive ? { level: 'error', text } : undefined;
  }
  if (ticketExpiry(ticket) === undefined) return undefined;
  const risk = `if its lease expires, another site can start its resources while they are still running here, because ${obstacle}`;
  return isBoothTicket(ticket)
    ? { level: 'warning', text: `booth ticket ${id} must be renewed without interruption: ${risk}` }
    : {
        level: 'error',
        text: `ticket ${id} is not pinned, because too few voters have confirmed the pin: ${risk}`,
        awaitsPin: true,
      };
}
