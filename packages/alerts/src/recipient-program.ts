/** Builds the process that notifies one recipient: either an alert agent or the built-in `alert-sender`. */
import type { StartProcess } from '@systole/kernel';
import { agentEnvironment, siteVariables } from './agent-environment.ts';
import type { AlertsOptions } from './context.ts';
import type { AlertMessage } from './message-text.ts';
import type { Recipient } from './recipients.ts';
import type { NotifiableEvent } from './notifiable-event.ts';

/** Delay between SIGTERM and SIGKILL. */
const killAfterMs = 1000;
const outputLimitBytes = 4096;

const programFor = ({ alert, timeoutMs }: Recipient): Omit<StartProcess, 'id' | 'argv' | 'environment' | 'stdin'> => ({
  type: 'startProcess',
  timeoutMs,
  killAfterMs,
  outputLimitBytes,
  isUnprivileged: true,
  secretsOf: alert,
});

export const agentProgram = (
  id: string,
  recipient: Recipient,
  { event, sequence }: { readonly event: NotifiableEvent; readonly sequence: number },
  options: AlertsOptions,
): StartProcess => ({
  ...programFor(recipient),
  id,
  argv: [recipient.path],
  environment: agentEnvironment({ event, recipient, sequence, timeZone: options.timeZone, helpers: options }),
  stdin: '',
});

export function messageProgram(
  id: string,
  recipient: Recipient,
  message: AlertMessage,
  { places }: Pick<AlertsOptions, 'places'>,
): StartProcess {
  // Standard input has one line per setting (the host substitutes secrets there), an empty line, and the message.
  const settings = Object.entries({ ...recipient.parameters, to: recipient.to, by: recipient.path });
  const lines = settings.map(([name, value]) => `${name}=${value.replaceAll('\n', ' ')}`);
  return {
    ...programFor(recipient),
    id,
    argv: [places.node ?? 'node', places.alertSender ?? ''],
    // The sender reads the proxy variables itself: Node.js refuses to start with some values that curl accepts.
    environment: { NODE_USE_SYSTEM_CA: '1', ...siteVariables(places), NODE_USE_ENV_PROXY: '0' },
    stdin: `${lines.join('\n')}\n\n${JSON.stringify(message)}`,
  };
}
