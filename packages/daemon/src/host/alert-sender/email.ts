/** Sends a notification by email over SMTP. */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { createTransport } from 'nodemailer';
import { addressOf } from '../../configuration/address.ts';
import type { AlertJob } from './job.ts';

/** The port for implicit TLS. Other ports negotiate STARTTLS. */
const securePort = 465;
const portDefault = 25;
const isHere = (host: string): boolean => /^(?:localhost|127\..*|::1)$/.test(host);

/** @throws Error if the server does not accept the message. */
export async function sendEmail({ settings, message }: AlertJob): Promise<void> {
  const { host, port } = addressOf(settings.get('server') ?? 'localhost', portDefault);
  const [user, password, ca] = [settings.get('user'), settings.get('password'), settings.get('ca')];
  const isSecure = port === securePort;
  // A local mail server usually has a self-signed certificate, and traffic to it never leaves the machine.
  const mayBePlain = settings.get('tls') === 'off' || isHere(host);
  const transport = createTransport({
    host,
    port,
    secure: isSecure,
    ignoreTLS: !isSecure && mayBePlain,
    // Never send a password over the network in plain text.
    requireTLS: !isSecure && user !== undefined && !mayBePlain,
    ...(user === undefined ? {} : { auth: { user, pass: password ?? '' } }),
    ...(ca === undefined ? {} : { tls: { ca: readFileSync(ca) } }),
  });
  const id = message.events.at(-1)?.id ?? 'none';
  await transport.sendMail({
    from: settings.get('from') ?? `systole@${hostname()}`,
    to: settings.get('to') ?? '',
    subject: message.subject,
    text: `${message.text}\n\nSent by ${message.node} of cluster ${message.cluster}.\n`,
    headers: { 'Auto-Submitted': 'auto-generated', 'X-Systole-Alert': id },
  });
  transport.close();
}
