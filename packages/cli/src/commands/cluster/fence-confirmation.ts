/**
 * Before a machine takes a node's name, the operator confirms that the fence devices for that name control it. A device
 * that still controls a previous machine would report a running node as fenced, and its services would run twice.
 */
import { machineBoundDevices } from '@systole/admission/lint/configured-fencing';
import { SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';

/**
 * @param command The command to repeat with the option, without `systole`.
 * @throws SystoleError `refused` if there are such devices, unless the operator confirms them on a terminal.
 */
export async function confirmFenceDevices(context: Context, node: string, command: string): Promise<void> {
  const { terminal, options } = context;
  const devices = machineBoundDevices((await context.client.cib()).configuration, node);
  if (devices.length === 0) return;
  const names = devices.join(', ');
  if (options.isDryRun)
    return context.remark(`note: the command asks you to confirm ${names}; in a script, add --trust-fence-devices`);
  const risk = `A fence device that still controls a previous machine would report ${node} as fenced while it is running.`;
  if (terminal.isInteractive && !options.isForced) {
    const question = `${risk}\n${devices.length === 1 ? 'Does' : 'Do'} ${names} control the machine that will join as ${node}?`;
    if ((await terminal.ask(question, ['no', 'yes'])) === 'yes') return;
  }
  throw new SystoleError(
    'refused',
    `nothing was changed: confirm that fencing by ${names} acts on the machine that will join as ${node}. ${risk}\n` +
      'If the address or plug differs, power off the previous machine, and correct the device first.\n' +
      `To confirm, run this on a cluster node: systole ${command} --trust-fence-devices`,
    { details: { devices } },
  );
}
