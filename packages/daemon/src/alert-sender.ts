/**
 * Delivers one notification to one recipient on behalf of the daemon. It is a separate process so that an unresponsive
 * name server or receiver cannot block the daemon. On failure it exits with status 1 and prints the reason to standard
 * error. Standard output then has `retry-after-ms=N` if the receiver asked for a delay.
 */
import { sendEmail } from './host/alert-sender/email.ts';
import { type AlertJob, parseCommand } from './host/alert-sender/job.ts';
import { sendWebhook, WebhookRefusal } from './host/alert-sender/webhook.ts';

const ways: Readonly<Record<string, (job: AlertJob) => Promise<void>>> = {
  'systole:webhook': sendWebhook,
  'systole:mail': sendEmail,
};

let text = '';
process.stdin.setEncoding('utf8');
for await (const part of process.stdin) text += String(part);
try {
  const job = parseCommand(text);
  const by = job.settings.get('by') ?? '';
  const send = ways[by];
  if (send === undefined)
    throw new Error(`unknown sender ${by}; the built-in senders are ${Object.keys(ways).join(' and ')}`);
  await send(job);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  if (error instanceof WebhookRefusal && error.retryAfterMs !== undefined)
    process.stdout.write(`retry-after-ms=${error.retryAfterMs}\n`);
  process.exitCode = 1;
}
