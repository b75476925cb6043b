/** `systole node power`: switches a node's power through its fence devices, or shows its state. */
import { SystoleError } from '@systole/kernel';
import { needNode } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { fence } from './node.ts';

export async function power(context: Context, args: readonly string[]): Promise<number> {
  const [action = '', target = ''] = args;
  if (action === 'status') return await showPower(context, target);
  if (action !== 'on' && action !== 'off') throw new UsageError(`expected on, off or status, found "${action}"`);
  await fence(context, [target, action]);
  return exitStatus.done;
}

/** @returns 1 if no device reports the state. */
async function showPower(context: Context, target: string): Promise<number> {
  await needNode(context, target);
  const { devices: own, otherDevices, problem } = await context.client.listDevices({ target });
  if (own.length + otherDevices.length === 0)
    throw new SystoleError(
      'notFound',
      `no fence device can report the power state of ${target}${problem === undefined ? '' : `: ${problem.text}`}`,
    );
  const devices = await Promise.all(
    [...own, ...otherDevices].map(async (device) => {
      const { isOn, reason } = await context.client.queryDevice({ device, action: 'status', target });
      return isOn === undefined ? { device, power: 'unknown', reason } : { device, power: isOn ? 'on' : 'off' };
    }),
  );
  const lines = devices.map(({ device, power: state, reason }) =>
    reason === undefined
      ? `${target} is powered ${state}, according to ${device}`
      : `${device} cannot report the power state of ${target}: ${reason}`,
  );
  context.answer({ node: target, devices }, lines.join('\n'));
  return devices.some(({ reason }) => reason === undefined) ? exitStatus.done : exitStatus.failed;
}
