/**
 * The configured fence devices as seen from this node: their agents, their metadata and the nodes that they can fence.
 */
import { isFenceHost } from '@systole/cib';
import { type Instant, type ProcessEnded, sameName, type StartProcess } from '@systole/kernel';
import {
  type AgentCommand,
  type AgentDescription,
  type AgentPlaces,
  describeCommand,
  fenceCommand,
  type FirstExisting,
  formatAgentName,
  locateAgent,
  parseDescription,
} from '@systole/ra';
import type { FenceDevice } from '../contract/contract.ts';
import type { FenceAction } from '../contract/fencing-event.ts';
import {
  agentAction,
  delayBounds,
  type DeviceAction,
  type DeviceDefinition,
  type DeviceState,
  hostCheck,
  isListed,
  isUnfencing,
  mustRunOnTarget,
  newDevice,
  ownTimeoutMs,
  portOf,
  supports,
} from './device.ts';
import { agentInput } from './agent-input.ts';
import { effectOf } from './device-effect.ts';
import { ignoresTarget } from './outlets.ts';
import type { OfferedDevice } from '../contract/message.ts';

const describeTimeoutMs = 30_000;
const describeOutputLimitBytes = 1024 * 1024;
const prefix = 'stonith/describe/';

/** How long the result of a `list` action is cached, since it can take seconds to obtain. */
const listValidMs = 60_000;

/** Whether a device can fence a node, or what must be queried to find out. */
export type Capability = 'yes' | 'no' | 'askList' | 'askStatus' | 'awaitDescription';

export class Catalog {
  readonly #places: AgentPlaces;
  readonly #firstExisting: FirstExisting;
  readonly #node: string;
  readonly #devices = new Map<string, DeviceState>();
  /** Metadata by agent: `asked` while it is being read, and `none` if the agent provides nothing usable. */
  readonly #descriptions = new Map<string, AgentDescription | 'asked' | 'none'>();

  constructor(node: string, places: AgentPlaces, firstExisting: FirstExisting) {
    this.#node = node;
    this.#places = places;
    this.#firstExisting = firstExisting;
  }

  /** Replaces the configured devices, and returns the processes that read any missing metadata. */
  replace(devices: readonly FenceDevice[]): readonly StartProcess[] {
    const before = new Map(this.#devices);
    this.#devices.clear();
    const wanted: StartProcess[] = [];
    for (const config of devices) {
      const known = before.get(config.id);
      if (
        known !== undefined &&
        JSON.stringify(known.config) === JSON.stringify(config) &&
        known.located !== undefined
      ) {
        this.#devices.set(config.id, known);
        continue;
      }
      const located = locateAgent(config.agent, this.#places, this.#firstExisting);
      const device = newDevice(config, located);
      this.#devices.set(config.id, device);
      const describe = this.#describe(device);
      if (describe !== undefined) wanted.push(describe);
    }
    return wanted;
  }

  #describe({ config, located }: DeviceState): StartProcess | undefined {
    const name = formatAgentName(config.agent);
    if (located === undefined || this.#descriptions.has(name)) return undefined;
    const command = located.kind === 'fence' ? describeCommand(config.agent, located, this.#places) : undefined;
    if (command === undefined) {
      this.#descriptions.set(name, 'none');
      return undefined;
    }
    this.#descriptions.set(name, 'asked');
    return {
      type: 'startProcess',
      id: `${prefix}${name}`,
      ...command,
      timeoutMs: describeTimeoutMs,
      killAfterMs: 0,
      outputLimitBytes: describeOutputLimitBytes,
    };
  }

  /**
   * Stores the result of a metadata process; `problem` is set if it is unusable. Returns undefined for any other
   * process.
   */
  described(input: ProcessEnded): { readonly problem?: string } | undefined {
    if (!input.id.startsWith(prefix)) return undefined;
    const name = input.id.slice(prefix.length);
    const parsed =
      input.outcome.type === 'exited' && input.outcome.code === 0
        ? parseDescription(input.stdout)
        : ({ ok: false, error: `metadata ended with ${JSON.stringify(input.outcome)}` } as const);
    this.#descriptions.set(name, parsed.ok ? parsed.value : 'none');
    return parsed.ok ? {} : { problem: `cannot read the metadata of ${name}: ${parsed.error}` };
  }

  get(id: string): DeviceState | undefined {
    return this.#devices.get(id);
  }

  /** All devices, in configuration order. */
  all(): readonly DeviceState[] {
    return [...this.#devices.values()];
  }

  description({ config }: { readonly config: DeviceDefinition }): AgentDescription | undefined {
    const known = this.#descriptions.get(formatAgentName(config.agent));
    return known === 'asked' || known === 'none' ? undefined : known;
  }

  isBeingDescribed({ config }: DeviceState): boolean {
    return this.#descriptions.get(formatAgentName(config.agent)) === 'asked';
  }

  /** Whether this node can use the device for an action on a target. */
  capability(device: DeviceState, target: string, action: FenceAction, now: Instant): Capability {
    if (device.located === undefined || !device.config.isAllowedHere) return 'no';
    if (this.isBeingDescribed(device)) return 'awaitDescription';
    const description = this.description(device);
    if (action === 'on') {
      if (!supports(description, 'on')) return 'no';
      if (mustRunOnTarget(description) && !sameName(target, this.#node)) return 'no';
    } else if (!supports(description, 'off') && !supports(description, action)) {
      return 'no';
    }
    const check = this.checkOf(device);
    // Such a device would confirm any target when asked, and then switch its own machine.
    if (check !== 'none' && ignoresTarget(device.config, description) && !isFenceHost(device.config.parameters, target))
      return 'no';
    switch (check) {
      case 'static-list':
        return isListed(device.config, target) ? 'yes' : 'no';
      case 'dynamic-list': {
        const { list } = device;
        if (list === undefined || now - list.atMs >= listValidMs) return 'askList';
        return this.isInList(device, target) ? 'yes' : 'no';
      }
      case 'status':
        return 'askStatus';
      case 'none':
        return 'yes';
      case 'invalid':
        return 'no';
    }
  }

  /**
   * The effective host check. If `list` has never worked, `status` is used instead, unless the check was configured
   * explicitly.
   */
  checkOf(device: DeviceState): ReturnType<typeof hostCheck> {
    const check = hostCheck(device.config, this.description(device));
    return check === 'dynamic-list' && device.isListGivenUp ? 'status' : check;
  }

  isInList(device: DeviceState, target: string): boolean {
    const port = portOf(device.config, target);
    return device.list?.targets.some((name) => sameName(name, port)) === true;
  }

  /** Describes a device that can fence the target, for a query answer. */
  offer(device: DeviceState, target: string): OfferedDevice {
    const { config } = device;
    const description = this.description(device);
    const timeouts = (['off', 'reboot', 'on'] as const).flatMap((action) => {
      const own = ownTimeoutMs(config, this.effective(device, action));
      return own === undefined ? [] : [[action, own] as const];
    });
    return {
      id: config.id,
      isVerified: device.isVerified,
      isUnfencing: isUnfencing(config, description),
      timeoutMs: Object.fromEntries(timeouts),
      delayMs: delayBounds(config, target).maxMs,
      supports: (['off', 'reboot', 'on'] as const).filter((action) => supports(description, action)),
      isRebootOff: agentAction(config, 'reboot') === 'off' || effectOf(config, description) === 'isolation',
    };
  }

  /** Maps `reboot` to `off` if the agent does not support rebooting. */
  effective(device: DeviceState, action: FenceAction): FenceAction {
    return action === 'reboot' && !supports(this.description(device), 'reboot') ? 'off' : action;
  }

  /** The command that runs `action` on the device, or undefined if its agent is not installed. */
  command(device: DeviceState, action: DeviceAction, target?: string): AgentCommand | undefined {
    const { config, located } = device;
    if (located === undefined) return undefined;
    return fenceCommand({
      located,
      places: this.#places,
      action: agentAction(config, action),
      ...agentInput(config, this.description(device), target),
    });
  }
}
