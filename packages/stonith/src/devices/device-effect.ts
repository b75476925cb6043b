/**
 * What a device's `off` does to its target, and therefore how the device reboots it. An `on` after `off` is harmless
 * only if the machine has lost power. After any other kind of fencing, it reconnects a machine that is still running.
 */
import { fenceParameters, optionValue } from '@systole/cib';
import type { AgentDescription } from '@systole/ra';
import type { FenceDevice } from '../contract/contract.ts';
import { agentParameter } from './agent-input.ts';
import { agentAction, type DeviceDefinition, isUnfencing, mustRunOnTarget, supports } from './device.ts';
import { familyOf, isGluePlugin, isVirtClient } from './known-agents.ts';

/**
 * - `power`: the machine is off.
 * - `isolation`: it is disconnected until `on`, and may still be running.
 * - `indirect`: it has lost its storage or was told to reset itself, or the agent has only checked something.
 */
type DeviceEffect = 'power' | 'isolation' | 'indirect' | 'unknown';

export function effectOf(device: FenceDevice, description: AgentDescription | undefined): DeviceEffect {
  const family = familyOf(device.agent);
  // The agents test only whether these flags are present, so even "off" enables them.
  const has = (flag: string): boolean => agentParameter(device, flag) !== undefined;
  if (isUnfencing(device, description) || family === 'storage' || family === 'passive') return 'indirect';
  if (family === 'network' || has('network_fencing')) return 'isolation';
  const cutsPower = optionValue(fenceParameters.pcmk_cuts_power, device.parameters['pcmk_cuts_power']);
  if (cutsPower !== undefined) return cutsPower ? 'power' : 'isolation';
  return family === undefined || has('baremetalsolution') ? 'unknown' : 'power';
}

/** Whether a target that keeps running after a success shows that the device does not work. */
export const mustEndBoot = (device: FenceDevice, description: AgentDescription | undefined): boolean =>
  supports(description, 'reboot') && ['power', 'unknown'].includes(effectOf(device, description));

/** Whether `status` describes the machine, as opposed to a reservation, a disk slot or the device itself. */
export const reportsPower = (device: FenceDevice, description: AgentDescription | undefined): boolean =>
  supports(description, 'status') && !isGluePlugin(device.agent) && effectOf(device, description) !== 'indirect';

/** Whether the agent's `reboot` sends one reset command instead of switching off and on. */
export function usesCycle(device: DeviceDefinition, description?: AgentDescription): boolean {
  const method = device.parameters['method'] ?? description?.parameters.find(({ name }) => name === 'method')?.default;
  return method?.toLowerCase() === 'cycle';
}

/** Whether `off` followed by `on` is known to reboot the machine, and the configuration does not choose other actions. */
export const canSplitReboot = (device: FenceDevice, description: AgentDescription | undefined): boolean =>
  effectOf(device, description) === 'power' &&
  (description !== undefined || isGluePlugin(device.agent)) &&
  ['reboot', 'off', 'on', 'status'].every((action) => supports(description, action)) &&
  !mustRunOnTarget(description) &&
  !isVirtClient(device.agent) &&
  device.parameters['pcmk_reboot_action'] === undefined &&
  (['reboot', 'off', 'on'] as const).every((action) => agentAction(device, action) === action);
