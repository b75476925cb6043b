/** Limits on the ticket state, all of which is sent to every member whenever a ticket is renewed. */
import type { TicketState } from '@systole/cib';
import { excerpt, type Violation } from './lint/violation.ts';

export const ticketsMax = 64;
export const ticketAttributesMax = 32;
export const ticketValueMax = 1024;

/** Only growth is refused, so that a state that exceeds a limit can still be renewed and reduced. */
export function ticketViolations(before: readonly TicketState[], after: readonly TicketState[]): readonly Violation[] {
  if (before === after) return [];
  const texts =
    after.length > Math.max(ticketsMax, before.length) ? [`the limit of ${ticketsMax} tickets has been reached`] : [];
  for (const { id, other = {} } of after) {
    const earlier = before.find((ticket) => ticket.id === id)?.other ?? {};
    if (Object.keys(other).length > Math.max(ticketAttributesMax, Object.keys(earlier).length))
      texts.push(`ticket ${excerpt(id)} can have at most ${ticketAttributesMax} attributes`);
    for (const [name, value] of Object.entries(other))
      if (value !== earlier[name] && Buffer.byteLength(value) > ticketValueMax)
        texts.push(`the value of ${excerpt(name)} of ticket ${excerpt(id)} is longer than ${ticketValueMax} bytes`);
  }
  return texts.map((text) => ({
    code: 'ticket.tooManyAttributes',
    level: 'error',
    text,
    advice: 'delete what is no longer needed; see systole site ticket show',
  }));
}
