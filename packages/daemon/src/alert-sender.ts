/**
 * Sends one message of the cluster to one recipient, for the daemon. A process of its own: a name server or a receiver that does
 * not answer holds up nothing there. Exit status 1: it was not taken, and standard error says why.
 * Standard output then has `retry-after-ms=N` if the receiver asked for a delay.
 */
import { sendEmail } from './host/alert-sender/email.ts';
import { type Order, readOrder } from './host/alert-sender/order.ts';
import { sendWebhook, WebhookRefusal } from './host/alert-sender/webhook.ts';

const ways: Readonly<Record<string, (order: Order) => Promise<void>>> = {
  'systole:webhook': sendWebhook,
  'systole:mail': sendEmail,
};

let text = '';
process.stdin.setEncoding('utf8');
for await (const part of process.stdin) text += String(part);
try {
  const order = readOrder(text);
  const by = order.settings.get('by') ?? '';
  const send = ways[by];
  if (send === undefined) throw new Error(`${by} is unknown; there are ${Object.keys(ways).join(' and ')}`);
  await send(order);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  if (error instanceof WebhookRefusal && error.retryAfterMs !== undefined)
    process.stdout.write(`retry-after-ms=${error.retryAfterMs}\n`);
  process.exitCode = 1;
}
