/** Warns when a command leaves a leased ticket with a loss policy that cannot act. */
import { type TicketRisk, ticketRisks } from '@systole/diagnostics/findings/ticket-risks';
import { type Cib, policyInput } from '@systole/cib';
import { readClusterState } from '@systole/pe';
import { present } from '../host/time-zone.ts';
import type { Context } from './context.ts';
import { until } from './until.ts';

/** How long to wait for a pin. Voters respond within one round trip, and requests are repeated every second. */
const pinTimeoutMs = 5000;
const pollMs = 100;

function risksIn(cib: Cib): readonly TicketRisk[] {
  const now = Date.now();
  return ticketRisks(cib, readClusterState(policyInput(cib, true), present()), now / 1000);
}

/** Waits for pins first. With `before`, only tickets that were not at risk in that CIB are mentioned. */
export async function warnOfTickets(context: Context, before?: Cib): Promise<void> {
  const known = new Set(before === undefined ? [] : risksIn(before).map(({ ticket }) => ticket));
  const current = async (): Promise<readonly TicketRisk[]> =>
    risksIn(await context.client.cib()).filter(({ ticket }) => !known.has(ticket));
  const wait = { what: 'the tickets to be pinned', timeoutMs: pinTimeoutMs, pollMs };
  await until(wait, async () => !(await current()).some(({ awaitsPin }) => awaitsPin));
  for (const { text } of await current()) context.terminal.error(`warning: ${text}\n`);
}
