/**
 * Checks that a two-node cluster survives a split brain. Each node tries to fence the other, and exactly one must win:
 * the one with the important resources. The first to fence survives, so fencing of the preferred node must be delayed
 * by longer than a device takes.
 */
import {
  allPrimitives,
  type Configuration,
  isFenceHost,
  optionValue,
  readFenceDelays,
  resourceMeta,
} from '@systole/cib';
import type { StatusReport } from '@systole/api';
import { clusterOptionsOf } from '@systole/language/cluster-options';
import { fromConfiguration, type Item } from '@systole/language/items';
import { type Finding, isDevice, values } from './finding.ts';

/** The quorum settings from the nodes' configuration files. They are unknown when checking a file. */
export interface QuorumFacts {
  /** Whether each of the two nodes has quorum on its own. */
  readonly isTwoNode?: boolean;
  /** Whether an arbiter or witness also votes, in which case only one node can fence. */
  readonly hasDevice?: boolean;
}

export const quorumFacts = ({ quorum: { isTwoNode, device } }: StatusReport): QuorumFacts => ({
  ...(isTwoNode === undefined ? {} : { isTwoNode }),
  hasDevice: device !== undefined,
});

/** A conservative estimate of how long a device takes to power off its target. */
const deviceMs = 5000;
const amount = '15s';

interface Device {
  readonly id: string;
  readonly parameters: Readonly<Record<string, string>>;
}

export function split(configuration: Configuration, items: readonly Item[], facts: QuorumFacts): readonly Finding[] {
  const members = configuration.nodes.filter(({ type }) => type === undefined || type === 'member');
  const [one, two] = members.map(({ name }) => name);
  if (members.length !== 2 || one === undefined || two === undefined) return [];
  if (facts.hasDevice === true || facts.isTwoNode === false || !clusterOptionsOf(items).get('fencing-enabled'))
    return [];
  const devices = fenceDevices(configuration, items);
  if (devices.length === 0) return [];

  const priorityMs = clusterOptionsOf(items).get('priority-fencing-delay');
  const candidate = mostImportant(configuration, items);
  const [top, next] = priorities(configuration);
  const hasPriorities = top !== undefined;
  const [first, second] = [delaysOf(devices, one), delaysOf(devices, two)];
  const isRandom = first.maxMs > first.baseMs || second.maxMs > second.baseMs;
  const apartMs = Math.abs(first.baseMs - second.baseMs);
  const longestMs = Math.max(first.maxMs, second.maxMs);

  const byDevice = delayFor(devices, one, two);
  const setPriority = candidate === undefined ? '' : `systole resource meta ${candidate} set priority 10`;
  const byPriority = `systole configure property priority-fencing-delay=${amount}`;
  const arbiter = 'or add an arbiter, so that only one node can fence';
  const warn = (text: string, advice: string): readonly Finding[] => [{ level: 'warning', text, advice }];
  const both = 'in a split brain';

  if (priorityMs > 0 && !hasPriorities) {
    return warn(
      `priority-fencing-delay has no effect, because no resource has a priority: ${both}, both nodes may be fenced`,
      candidate === undefined ? `${byDevice}; ${arbiter}` : `${setPriority}; ${arbiter}`,
    );
  }
  if (priorityMs > 0) {
    const neededMs = Math.max(deviceMs, 2 * longestMs);
    if (priorityMs >= neededMs && top === next && apartMs < deviceMs) {
      return warn(
        `priority-fencing-delay has no effect while both nodes run a resource with priority ${top}: ${both}, both nodes may be fenced`,
        delayFor(devices, one, two, '5s'),
      );
    }
    if (priorityMs >= neededMs) return [];
    return warn(
      `priority-fencing-delay is ${priorityMs / 1000} s, but must exceed both the time that a fence device takes and twice the device's own delay: ${both}, both nodes may be fenced`,
      `systole configure property priority-fencing-delay=${Math.max(15, neededMs / 1000)}s`,
    );
  }
  if (apartMs >= deviceMs && (!isRandom || apartMs > longestMs - Math.max(first.baseMs, second.baseMs))) return [];
  const advice = hasPriorities
    ? `${byPriority}; ${arbiter}`
    : candidate === undefined
      ? `${byDevice}; ${arbiter}`
      : `${setPriority}; ${byPriority}. To favour a node instead: ${byDevice}; ${arbiter}`;
  if (isRandom) return warn(`${both}, the node that is fenced is chosen at random, and occasionally both are`, advice);
  if (longestMs === 0)
    return warn(`${both}, the two nodes fence each other at the same time, and both are powered off`, advice);
  if (apartMs === 0) {
    return warn(
      `${both}, both nodes are fenced, because the fence devices have the same delay of ${first.baseMs / 1000} s for each`,
      advice,
    );
  }
  const text = `${both}, both nodes may be fenced: their delays differ by only ${apartMs / 1000} s, and a device may take longer than that`;
  return warn(text, advice);
}

/** The same check for a cluster in which each node is known to have quorum on its own. */
export const splitBrainFindings = (configuration: Configuration): readonly Finding[] =>
  split(configuration, fromConfiguration(configuration), { isTwoNode: true });

export function fenceDevices(configuration: Configuration, items: readonly Item[]): readonly Device[] {
  return allPrimitives(configuration.resources)
    .filter((primitive) => isDevice(primitive, items))
    .map(({ id, parameters }) => {
      const pairs = parameters.flatMap((set) => set.pairs);
      return { id, parameters: Object.fromEntries(pairs.map(({ name = '', value = '' }) => [name, value])) };
    });
}

const isFor = ({ parameters }: Device, node: string): boolean => isFenceHost(parameters, node);

/** Returns the effective delays for fencing a node: those of the device with the shortest delay. */
function delaysOf(devices: readonly Device[], node: string): ReturnType<typeof readFenceDelays> {
  const all = devices
    .filter((device) => isFor(device, node))
    .map(({ parameters }) => readFenceDelays(parameters, node));
  const least = (name: 'baseMs' | 'maxMs'): number =>
    all.length === 0 ? 0 : Math.min(...all.map((each) => each[name]));
  return { baseMs: least('baseMs'), maxMs: least('maxMs') };
}

/** Returns the commands that delay the fencing of `node` relative to `other`. */
function delayFor(devices: readonly Device[], node: string, other: string, delay = amount): string {
  return devices
    .filter((device) => isFor(device, node))
    .map((device) => {
      const value = isFor(device, other) ? `"${node}:${delay};${other}:0s"` : delay;
      return `systole resource param ${device.id} set pcmk_delay_base ${value}`;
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
const mostImportant = ({ resources }: Configuration, items: readonly Item[]): string | undefined =>
  resources.find(
    (resource) => resource.kind !== 'template' && !(resource.kind === 'primitive' && isDevice(resource, items)),
  )?.id;
