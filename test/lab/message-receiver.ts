/**
 * Runs a webhook receiver and an SMTP server on a lab machine, and prints each message as a JSON line. Arguments: the
 * address, the webhook port and the SMTP port.
 */
import { postReceiver, webhookReceiver } from './message-receivers.ts';

const [host = '', webhookPort, postPort] = process.argv.slice(2);
const webhook = await webhookReceiver(() => 200, { host, port: Number(webhookPort) });
const post = await postReceiver({ host, port: Number(postPort) });
process.stdout.write('"ready"\n');

let told = 0;
setInterval(() => {
  const all = [
    ...webhook.received.map(({ body }) => ({ by: 'webhook', text: body })),
    ...post.received.map((text) => ({ by: 'post', text })),
  ];
  if (all.length === told) return;
  told = all.length;
  process.stdout.write(`${JSON.stringify(all)}\n`);
}, 100);
