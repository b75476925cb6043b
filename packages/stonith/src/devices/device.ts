/**
 * A fence device's own settings, as configured by `pcmk_*` parameters, which its agent never sees: which nodes it can
 * fence and under which names, timeouts, tries, delays.
 *
 * Semantics: Pacemaker Explained, "Special meta-attributes of fencing resources"; Pacemaker's fencer where they differ.
 */
import {
  fenceParameters,
  optionValue,
  OptionValues,
  readFenceDelays,
  readHostList,
  readHostMap,
  resourceMeta,
} from '@systole/cib';
import { sameName } from '@systole/kernel';
import type { AgentDescription, LocatedAgent } from '@systole/ra';
import type { FenceDevice } from '../context/contract.ts';
import type { FenceAction } from '../context/fencing-event.ts';

/** What an agent may be asked for, in the configuration's words. */
export type DeviceAction = FenceAction | 'list' | 'status' | 'monitor';

/** How the fencer finds out whether a device can fence a node. */
export type HostCheck = 'static-list' | 'dynamic-list' | 'status' | 'none' | 'invalid';

const parametersOf = ({ parameters }: FenceDevice): OptionValues<typeof fenceParameters> =>
  new OptionValues(fenceParameters, new Map(Object.entries(parameters)));

const hostList = ({ parameters }: FenceDevice): readonly string[] => readHostList(parameters['pcmk_host_list']);

const hostMap = ({ parameters }: FenceDevice): ReturnType<typeof readHostMap> =>
  readHostMap(parameters['pcmk_host_map']);

/** Only the target's own daemon reads what the agent writes, unless the configuration says that another program does (`disk/proof-of-reset.ts`). */
export const needsReader = ({ agent, parameters }: FenceDevice): boolean =>
  agent.type === 'fence_disk' && parameters['watcher'] !== 'assumed';

/** What the device calls a node: the port of the map, or the node's own name. */
export const portOf = (device: FenceDevice, target: string): string =>
  hostMap(device).find(([node]) => sameName(node, target))?.[1] ?? target;

/** Whether list or map name the node. */
export const isListed = (device: FenceDevice, target: string): boolean =>
  hostList(device).some((name) => sameName(name, target)) || hostMap(device).some(([node]) => sameName(node, target));

const offers = (description: AgentDescription | undefined, action: string): boolean =>
  description?.actions.some(({ name }) => name === action) === true;

/** Whether an agent has an action; one without a description is taken to have the usual ones. */
export function supports(description: AgentDescription | undefined, action: string): boolean {
  if (description === undefined) return ['off', 'on', 'reboot', 'status', 'monitor'].includes(action);
  return offers(description, action) || (action === 'reboot' && offers(description, 'reset'));
}

/** The check as configured, or the one that suits what is configured and what the agent offers. */
export function hostCheck(device: FenceDevice, description: AgentDescription | undefined): HostCheck {
  const explicit = device.parameters['pcmk_host_check'];
  if (explicit !== undefined) return optionValue(fenceParameters.pcmk_host_check, explicit) ?? 'invalid';
  if (hostList(device).length > 0 || hostMap(device).length > 0) return 'static-list';
  if (offers(description, 'list') || offers(description, 'list-status')) return 'dynamic-list';
  return offers(description, 'status') ? 'status' : 'none';
}

/** The parameter that tells the agent its target, if it takes one. */
export function targetArgument(device: FenceDevice, description: AgentDescription | undefined): string | undefined {
  const explicit = device.parameters['pcmk_host_argument'];
  if (explicit !== undefined) return explicit === 'none' ? undefined : explicit;
  if (description === undefined) return 'port';
  return ['plug', 'port'].find((name) => description.parameters.some((parameter) => parameter.name === name));
}

/** `pcmk_off_timeout` and the like; absent where nothing valid is configured. */
export function ownTimeoutMs(device: FenceDevice, action: DeviceAction): number | undefined {
  const timeoutMs = parametersOf(device).get(`pcmk_${action}_timeout`);
  return timeoutMs === 0 ? undefined : timeoutMs;
}

/** `pcmk_off_retries` and the like: how often the agent is run in all, 2 unless configured. */
export const tries = (device: FenceDevice, action: DeviceAction): number =>
  parametersOf(device).get(`pcmk_${action}_retries`);

/** `pcmk_action_limit`: how many actions the device runs at a time; Infinity for -1. */
export function actionLimit(device: FenceDevice): number {
  const limit = parametersOf(device).get('pcmk_action_limit');
  return limit === -1 ? Number.POSITIVE_INFINITY : Math.max(1, limit);
}

/** What the agent is told to do: `pcmk_reboot_action=off` and the like. */
export const agentAction = (device: FenceDevice, action: DeviceAction): string =>
  parametersOf(device).get(`pcmk_${action}_action`);

/** The least and the most that off and reboot of a node wait. */
export const delayBounds = ({ parameters }: FenceDevice, target: string): ReturnType<typeof readFenceDelays> =>
  readFenceDelays(parameters, target);

const actionAttribute = (description: AgentDescription | undefined, action: string, attribute: string): boolean =>
  description?.actions.some(
    ({ name, attributes }) => name === action && ['1', 'true'].includes(attributes[attribute]?.toLowerCase() ?? ''),
  ) === true;

/** Whether unfencing must run this device: the agent says so, or the configuration. */
export const isUnfencing = (device: FenceDevice, description: AgentDescription | undefined): boolean =>
  actionAttribute(description, 'on', 'automatic') ||
  actionAttribute(description, 'on', 'required') ||
  optionValue(resourceMeta.provides, device.meta['provides']) === 'unfencing';

/** Whether `on` has to be run by the very node that it is for. */
export const mustRunOnTarget = (description: AgentDescription | undefined): boolean =>
  actionAttribute(description, 'on', 'on_target');

/**
 * What a list action printed, as names: every word of letters, digits, `_`, `-` and `.`. The words on and off are
 * states, and lines that speak of invalid things are errors that an agent printed in spite of its success.
 */
export function listedTargets(output: string): readonly string[] {
  return output
    .split('\n')
    .filter((line) => !/invalid|variable/i.test(line))
    .flatMap((line) => line.split(/[,;\s]+/))
    .filter((word) => /^[\w.-]+$/.test(word) && !/^(?:on|off)$/i.test(word));
}

/** A device on this node: what is configured, and what is known of it here. */
export interface DeviceState {
  config: FenceDevice;
  located: LocatedAgent | undefined;
  isVerified: boolean;
  /** What the list action said last, and when. */
  list: { readonly targets: readonly string[]; readonly atMs: number } | undefined;
  /** Its list has never worked, and the configuration does not insist on it: its status is asked for good. */
  isListGivenUp: boolean;
}

export const newDevice = (config: FenceDevice, located: LocatedAgent | undefined): DeviceState => ({
  config,
  located,
  isVerified: false,
  list: undefined,
  isListGivenUp: false,
});
