/**
 * A fence device's `pcmk_*` parameters, which the fencer interprets and the agent never sees: the nodes that it can
 * fence and their port names, timeouts, retries and delays.
 *
 * The semantics follow Pacemaker Explained, "Special meta-attributes of fencing resources", or Pacemaker's fencer where
 * the two differ.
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
import type { FenceDevice } from '../contract/contract.ts';
import type { FenceAction } from '../contract/fencing-event.ts';
import { isGluePlugin } from './known-agents.ts';

export type DeviceDefinition = Pick<FenceDevice, 'id' | 'agent' | 'parameters'>;

/** The agent actions, as named in the configuration. */
export type DeviceAction = FenceAction | 'list' | 'status' | 'monitor';

/** How the fencer finds out whether a device can fence a node. */
export type HostCheck = 'static-list' | 'dynamic-list' | 'status' | 'none' | 'invalid';

const parametersOf = ({ parameters }: FenceDevice): OptionValues<typeof fenceParameters> =>
  new OptionValues(fenceParameters, new Map(Object.entries(parameters)));

const hostList = ({ parameters }: DeviceDefinition): readonly string[] => readHostList(parameters['pcmk_host_list']);

const hostMap = ({ parameters }: DeviceDefinition): ReturnType<typeof readHostMap> =>
  readHostMap(parameters['pcmk_host_map']);

/**
 * Whether the device works only if the target's own daemon reads what the agent writes. Not so if the configuration
 * declares another watcher (`disk/reset-confirmation.ts`).
 */
export const needsReader = ({ agent, parameters }: FenceDevice): boolean =>
  agent.type === 'fence_disk' && parameters['watcher'] !== 'assumed';

/** The device's name for a node: its port in `pcmk_host_map`, or else the node name. */
export const portOf = (device: DeviceDefinition, target: string): string =>
  hostMap(device).find(([node]) => sameName(node, target))?.[1] ?? target;

/** Whether `pcmk_host_list` or `pcmk_host_map` includes the node. */
export const isListed = (device: FenceDevice, target: string): boolean =>
  hostList(device).some((name) => sameName(name, target)) || hostMap(device).some(([node]) => sameName(node, target));

export const hasHostList = (device: DeviceDefinition): boolean => hostList(device).length + hostMap(device).length > 0;

const offers = (description: AgentDescription | undefined, action: string): boolean =>
  description?.actions.some(({ name }) => name === action) === true;

/** Whether an agent supports an action. An agent without metadata is assumed to support the standard ones. */
export function supports(description: AgentDescription | undefined, action: string): boolean {
  if (description === undefined) return ['off', 'on', 'reboot', 'status', 'monitor'].includes(action);
  return offers(description, action) || (action === 'reboot' && offers(description, 'reset'));
}

/** The configured `pcmk_host_check`, or a default based on the other parameters and the agent's actions. */
export function hostCheck(device: FenceDevice, description: AgentDescription | undefined): HostCheck {
  const explicit = device.parameters['pcmk_host_check'];
  if (explicit !== undefined) return optionValue(fenceParameters.pcmk_host_check, explicit) ?? 'invalid';
  if (hasHostList(device)) return 'static-list';
  if (isGluePlugin(device.agent) || offers(description, 'list') || offers(description, 'list-status'))
    return 'dynamic-list';
  return offers(description, 'status') ? 'status' : 'none';
}

/** The value of `pcmk_<action>_timeout`, or undefined if no valid one is configured. */
export function ownTimeoutMs(device: FenceDevice, action: DeviceAction): number | undefined {
  const timeoutMs = parametersOf(device).get(`pcmk_${action}_timeout`);
  return timeoutMs === 0 ? undefined : timeoutMs;
}

/** The value of `pcmk_<action>_retries`: the total number of attempts, 2 by default. */
export const tries = (device: FenceDevice, action: DeviceAction): number =>
  parametersOf(device).get(`pcmk_${action}_retries`);

/** The value of `pcmk_action_limit`: the number of concurrent actions, or Infinity for -1. */
export function actionLimit(device: FenceDevice): number {
  const limit = parametersOf(device).get('pcmk_action_limit');
  return limit === -1 ? Number.POSITIVE_INFINITY : Math.max(1, limit);
}

/** The value of `pcmk_<action>_action`. */
export const remappedAction = (device: FenceDevice, action: DeviceAction): string =>
  parametersOf(device).get(`pcmk_${action}_action`);

/**
 * The action passed to the agent. The obsolete parameter `action=off` is a default for `pcmk_reboot_action`. Its other
 * values are ignored, because an action such as `status` would succeed without fencing.
 */
export function agentAction(device: FenceDevice, action: DeviceAction): string {
  const { action: obsolete, pcmk_reboot_action: explicit } = device.parameters;
  const staysOff = action === 'reboot' && explicit === undefined && obsolete?.toLowerCase() === 'off';
  return staysOff ? 'off' : remappedAction(device, action);
}

/** The minimum and maximum delay before `off` or `reboot` of a node. */
export const delayBounds = ({ parameters }: FenceDevice, target: string): ReturnType<typeof readFenceDelays> =>
  readFenceDelays(parameters, target);

const actionAttribute = (description: AgentDescription | undefined, action: string, attribute: string): boolean =>
  description?.actions.some(
    ({ name, attributes }) => name === action && ['1', 'true'].includes(attributes[attribute]?.toLowerCase() ?? ''),
  ) === true;

/** Whether unfencing must run this device, according to the agent's metadata or the configuration. */
export const isUnfencing = (device: FenceDevice, description: AgentDescription | undefined): boolean =>
  actionAttribute(description, 'on', 'automatic') ||
  actionAttribute(description, 'on', 'required') ||
  optionValue(resourceMeta.provides, device.meta['provides']) === 'unfencing';

/** Whether `on` must be executed on the target node itself. */
export const mustRunOnTarget = (description: AgentDescription | undefined): boolean =>
  actionAttribute(description, 'on', 'on_target');

/** What the fence-agents library prints, with exit code 0, for a device that cannot list its plugs. */
const noListNotice = /^(?:N\/A$|NOTICE: )/;
const powerStateColumn = /[,;\s](?:on|off|unknown)$/i;

/**
 * The plugs and their aliases in the output of `list` or `list-status`. The fence-agents library prints
 * `plug,alias[,state]`, where a name may contain spaces. Other agents separate names or columns with whitespace.
 */
export function listedTargets(output: string): readonly string[] {
  const names = output
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => !noListNotice.test(line))
    .flatMap((line) => line.replace(powerStateColumn, '').split(/[,;]/.test(line) ? /[,;]/ : /\s/))
    .map((name) => name.trim());
  return [...new Set(names)].filter((name) => name !== '');
}

/** A device's configuration and its state on this node. */
export interface DeviceState {
  config: FenceDevice;
  located: LocatedAgent | undefined;
  isVerified: boolean;
  /** The last result of the `list` action, and when it was obtained. */
  list: { readonly targets: readonly string[]; readonly atMs: number } | undefined;
  /** `list` has never worked and is not explicitly configured, so `status` is used from now on. */
  isListGivenUp: boolean;
}

export const newDevice = (config: FenceDevice, located: LocatedAgent | undefined): DeviceState => ({
  config,
  located,
  isVerified: false,
  list: undefined,
  isListGivenUp: false,
});
