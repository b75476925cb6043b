/** The parameters that every fence device has. The cluster reads them; the fence agent never sees them. */
import type { OptionDefinition, OptionTable } from './definition.ts';
import { boolean, choice, duration, durationPerNode, integer, text } from './value-types.ts';

const actions = ['reboot', 'off', 'on', 'list', 'monitor', 'status'] as const;

type Action = (typeof actions)[number];
type WithDefault<T> = OptionDefinition<T> & { readonly default: string };

function forEachAction<Suffix extends string, Definition extends OptionDefinition>(
  suffix: Suffix,
  define: (action: Action) => Definition,
): Readonly<Record<`pcmk_${Action}_${Suffix}`, Definition>> {
  const entries = actions.map((action) => [`pcmk_${action}_${suffix}`, define(action)]);
  return Object.fromEntries(entries) as Record<`pcmk_${Action}_${Suffix}`, Definition>;
}

export const fenceParameters = {
  pcmk_host_list: { type: text, help: 'The nodes that the device can fence' },
  pcmk_host_map: { type: text, help: 'Maps node names to the ports of the device: node1:1;node2:2,3' },
  pcmk_host_check: {
    type: choice(['static-list', 'dynamic-list', 'status', 'none']),
    defaultHelp: 'static-list if a list or map is set, otherwise the first that the agent supports',
    help: 'How to determine which nodes the device can fence',
  },
  pcmk_host_argument: {
    type: text,
    defaultHelp: 'plug or port, whichever the agent has',
    help: 'The agent parameter that receives the target; "none" omits it',
  },
  pcmk_cuts_power: {
    type: boolean,
    defaultHelp: 'true for the known agents of BMCs, PDUs, hypervisors and clouds',
    help: 'Whether the machine is off when the agent confirms "off". If so, recovery does not wait for the power-on. Systole only',
  },
  pcmk_shared_plug: {
    type: boolean,
    default: 'false',
    help: 'Allows the device to switch the same machine or outlet for several nodes. Systole only',
  },
  pcmk_delay_base: { type: durationPerNode, default: '0s', help: 'Fixed delay before a node is fenced' },
  pcmk_delay_max: { type: duration, default: '0s', help: 'Upper limit of a random delay before a node is fenced' },
  pcmk_action_limit: {
    type: integer(-1),
    default: '1',
    ifInvalid: '1',
    help: 'Maximum number of concurrent actions on the device; -1 means unlimited',
  },
  ...forEachAction('action', (action): WithDefault<string> => ({
    type: text,
    default: action,
    help: `The agent action to run for ${action}`,
  })),
  ...forEachAction('timeout', (action): OptionDefinition<number> => ({
    type: duration,
    defaultHelp: 'the timeout of the request',
    help: `Timeout of the ${action} action`,
  })),
  ...forEachAction('retries', (action): WithDefault<number> => ({
    type: integer(1),
    default: '2',
    ifInvalid: '2',
    help: `Maximum number of attempts at the ${action} action`,
  })),
} as const satisfies OptionTable;
