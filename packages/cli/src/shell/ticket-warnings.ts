/** Warns when a command leaves a leased ticket with a loss policy that cannot act. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type TicketRisk, ticketRisks } from '@systole/diagnostics/findings/ticket-risks';
import { type Cib, withClusterFacts, withQuorum } from '@systole/cib';
import { readClusterState } from '@systole/pe';
import type { Context } from './context.ts';

/** How long to wait for a pin. Voters respond within one round trip, and requests are repeated every second. */
const pinTimeoutMs = 5000;
const pollMs = 100;

function risksIn(cib: Cib): readonly TicketRisk[] {
  const now = Date.now();
  return ticketRisks(cib, readClusterState(withClusterFacts(withQuorum(cib, true)), now), now / 1000);
}

/** Waits for pins first. With `before`, only tickets that were not at risk in that CIB are mentioned. */
export async function warnOfTickets(context: Context, before?: Cib): Promise<void> {
  const known = new Set(before === undefined ? [] : risksIn(before).map(({ ticket }) => ticket));
  const current = async (): Promise<readonly TicketRisk[]> =>
    risksIn(await context.client.cib()).filter(({ ticket }) => !known.has(ticket));
  const deadline = performance.now() + pinTimeoutMs;
  let risks = await current();
  while (risks.some(({ awaitsPin }) => awaitsPin) && performance.now() < deadline) {
    await sleep(pollMs);
    risks = await current();
  }
  for (const { text } of risks) context.terminal.error(`warning: ${text}\n`);
}
