/**
 * Checks that a two-node cluster survives a split brain. Each node tries to fence the other, and exactly one must win:
 * the one with the important resources. The first to fence survives, so fencing of the preferred node must be delayed
 * by longer than a device takes.
 */
import type { StatusReport } from '@systole/api';
import { type Configuration, fenceDevicesIn, optionValue, type Resource, resourceMeta } from '@systole/cib';
import { defined } from '@systole/kernel';
import { clusterOptionsOf } from '@systole/language/model/cluster-options';
import { fromConfiguration, type Item } from '@systole/language/model/items';
import { agentDelayMs, type DeviceDefinition, firstAttempts, levelsFor, totalDelays } from '@systole/stonith/devices';
import { configuredDevices, fenceTargets } from './configured-fencing.ts';
import { type Finding, values } from './finding.ts';

/** The quorum settings from the nodes' configuration files. They are unknown when checking a file. */
export interface QuorumFacts {
  /** Whether each of the two nodes has quorum on its own. */
  readonly isTwoNode?: boolean;
  /** Whether an arbiter or witness also votes, in which case only one node can fence. */
  readonly hasDevice?: boolean;
}

export const quorumFacts = ({ quorum: { isTwoNode, device } }: Pick<StatusReport, 'quorum'>): QuorumFacts => ({
  ...defined({ isTwoNode }),
  hasDevice: device !== undefined,
});

/** A conservative estimate of how long a device takes to power off its target. */
const deviceMs = 5000;
const advisedMs = 15_000;

/** How one of the two nodes is fenced, and the bounds of the total delay. */
interface Side {
  readonly node: string;
  readonly attempts: ReturnType<typeof firstAttempts>;
  readonly baseMs: number;
  readonly maxMs: number;
}

export function split(configuration: Configuration, items: readonly Item[], facts: QuorumFacts): readonly Finding[] {
  const members = configuration.nodes.filter(({ type }) => type === undefined || type === 'member');
  const [one, two] = members.map(({ name }) => name);
  if (members.length !== 2 || one === undefined || two === undefined) return [];
  if (facts.hasDevice === true || facts.isTwoNode === false || !clusterOptionsOf(items).get('fencing-enabled'))
    return [];
  const devices = configuredDevices(configuration);
  if (devices.length === 0) return [];

  const priorityMs = clusterOptionsOf(items).get('priority-fencing-delay');
  const candidate = mostImportant(configuration);
  const [top, next] = priorities(configuration);
  const hasPriorities = top !== undefined;
  const [first, second] = [sideOf(one, devices, configuration), sideOf(two, devices, configuration)];
  const isRandom = first.maxMs > first.baseMs || second.maxMs > second.baseMs;
  const apartMs = Math.max(0, first.baseMs - second.maxMs, second.baseMs - first.maxMs);
  const longestMs = Math.max(first.maxMs, second.maxMs);

  const byDevice = delayFor(first, second, advisedMs);
  const setPriority = candidate === undefined ? '' : `systole resource meta ${candidate} set priority 10`;
  const byPriority = `systole configure property priority-fencing-delay=${Math.max(advisedMs, 2 * longestMs) / 1000}s`;
  const arbiter = 'or add an arbiter, so that only one node can fence';
  const warn = (code: string, text: string, advice: string): readonly Finding[] => [
    { level: 'warning', code, fields: [priorityMs, apartMs], text, advice },
  ];
  const both = 'in a split brain';

  if (priorityMs > 0 && !hasPriorities) {
    return warn(
      'split.noPriority',
      `priority-fencing-delay has no effect, because no resource has a priority: ${both}, both nodes may be fenced`,
      candidate === undefined ? `${byDevice}; ${arbiter}` : `${setPriority}; ${arbiter}`,
    );
  }
  if (priorityMs > 0) {
    const neededMs = Math.max(deviceMs, 2 * longestMs);
    if (priorityMs >= neededMs && top === next && apartMs < deviceMs) {
      return warn(
        'split.samePriority',
        `priority-fencing-delay has no effect while both nodes run a resource with priority ${top}: ${both}, both nodes may be fenced`,
        delayFor(first, second, deviceMs),
      );
    }
    if (priorityMs >= neededMs) return [];
    return warn(
      'split.shortPriorityDelay',
      `priority-fencing-delay is ${priorityMs / 1000} s, but must exceed both the time that a fence device takes and twice the device's own delay: ${both}, both nodes may be fenced`,
      byPriority,
    );
  }
  if (apartMs >= deviceMs) return [];
  const advice = hasPriorities
    ? `${byPriority}; ${arbiter}`
    : candidate === undefined
      ? `${byDevice}; ${arbiter}`
      : `${setPriority}; ${byPriority}. To favour a node instead: ${byDevice}; ${arbiter}`;
  if (isRandom)
    return warn(
      'split.random',
      `${both}, the node that is fenced is chosen at random, and occasionally both are`,
      advice,
    );
  if (longestMs === 0)
    return warn(
      'split.noDelay',
      `${both}, the two nodes fence each other at the same time, and both are powered off`,
      advice,
    );
  if (apartMs === 0) {
    return warn(
      'split.sameDelay',
      `${both}, both nodes are fenced, because the fence devices have the same delay of ${first.baseMs / 1000} s for each`,
      advice,
    );
  }
  const text = `${both}, both nodes may be fenced: their delays differ by only ${apartMs / 1000} s, and a device may take longer than that`;
  return warn('split.closeDelays', text, advice);
}

/** The same check for a cluster in which each node is known to have quorum on its own. */
export const splitBrainFindings = (configuration: Configuration): readonly Finding[] =>
  split(configuration, fromConfiguration(configuration), { isTwoNode: true });

function sideOf(node: string, devices: readonly DeviceDefinition[], configuration: Configuration): Side {
  const levels = levelsFor(node, configuration.fencingLevels, fenceTargets(configuration));
  const attempts = firstAttempts(node, devices, levels);
  return { node, attempts, ...totalDelays(node, attempts) };
}

/**
 * Returns the commands after which one node's fencing is delayed by `delayMs`, and the other's not at all. They remove
 * all other delays, which could cancel that lead. The node that already has the longer delay keeps its advantage.
 */
function delayFor(first: Side, second: Side, delayMs: number): string {
  const [favored, other] = second.maxMs > first.maxMs ? [second, first] : [first, second];
  const delayed = new Set(favored.attempts.map((devices) => devices.at(-1)));
  const others = other.attempts.flat();
  const delay = `${delayMs / 1000}s`;
  return [...new Set([...favored.attempts.flat(), ...others])]
    .flatMap((device) => {
      const value = others.includes(device) ? `"${favored.node}:${delay};${other.node}:0s"` : delay;
      const obsolete = [
        ...(agentDelayMs(device) > 0 ? ['delay'] : []),
        'pcmk_delay_max',
        ...(delayed.has(device) ? [] : ['pcmk_delay_base']),
      ];
      return [
        ...(delayed.has(device) ? [`set pcmk_delay_base ${value}`] : []),
        ...obsolete.filter((name) => name in device.parameters).map((name) => `delete ${name}`),
      ].map((edit) => `systole resource param ${device.id} ${edit}`);
    })
    .join('; ');
}

/** Returns the non-zero resource priorities, highest first. */
function priorities({ resources, resourceDefaults }: Configuration): readonly number[] {
  const sets = resources.flatMap((resource) => [
    resource.meta,
    ...(resource.kind === 'group' ? resource.members.map(({ meta }) => meta) : []),
  ]);
  return [resourceDefaults, ...sets]
    .flatMap((meta) => optionValue(resourceMeta.priority, values(meta, 'priority')))
    .filter((priority) => priority !== 0)
    .toSorted((a, b) => b - a);
}

/** Guesses the most important resource: the first one in the configuration that is not a fence device. */
function mostImportant({ resources }: Configuration): string | undefined {
  const devices = new Set<Resource>(fenceDevicesIn(resources));
  return resources.find((resource) => resource.kind !== 'template' && !devices.has(resource))?.id;
}
