/**
 * Before a machine takes a node's name, the operator confirms that the fence devices for that name control it. A device
 * that still controls a previous machine would report a running node as fenced, and its services would run twice.
 */
import { machineBoundDevices } from '@systole/admission/lint/configured-fencing';
import type { Cib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import { preparationOf } from './new-machines.ts';

/** How long the confirmation of `cluster add` or `cluster replace` holds for a join: as long as an invitation. */
const confirmedSeconds = 24 * 3600;

/** The devices that a machine would inherit by joining under this name. `now` is Unix time in milliseconds. */
export function unconfirmedDevices(cib: Cib, node: string, now: number): readonly string[] {
  const { endedAt = -Infinity } = preparationOf(cib, node) ?? {};
  return now / 1000 - endedAt < confirmedSeconds ? [] : machineBoundDevices(cib.configuration, node);
}

/** @param command The command to repeat with the option, without `systole`. */
export async function confirmFenceDevices(context: Context, node: string, command: string): Promise<void> {
  const devices = machineBoundDevices((await context.client.cib()).configuration, node);
  await confirmDevices(context, node, devices, `run this on a cluster node: systole ${command} --trust-fence-devices`);
}

/**
 * @param remedy How a script confirms them.
 * @throws SystoleError `refused` if there are devices, unless the operator confirms them on a terminal.
 */
export async function confirmDevices(
  context: Context,
  node: string,
  devices: readonly string[],
  remedy: string,
): Promise<void> {
  const { terminal, options } = context;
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
      `To confirm, ${remedy}`,
    { details: { devices } },
  );
}
