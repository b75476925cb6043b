/**
 * Two nodes that lose contact, each of which may fence the other: exactly one must survive, the one with the important
 * services. The node that fences first survives, so the fencing of that one is delayed, by more than a device may take.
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
import type { Item } from '@systole/language/items';
import { type Finding, isDevice, values } from './finding.ts';

/** How the cluster votes, as its nodes' files say; unknown for a configuration that runs nowhere. */
export interface QuorumFacts {
  /** Each of two nodes may act alone. */
  readonly isTwoNode?: boolean;
  /** An arbiter or a witness votes as well: then only one of the two may fence at all. */
  readonly hasDevice?: boolean;
}

export const quorumFacts = ({ quorum: { isTwoNode, device } }: StatusReport): QuorumFacts => ({
  ...(isTwoNode === undefined ? {} : { isTwoNode }),
  hasDevice: device !== undefined,
});

/** What a device may take until its target is off, on the safe side. */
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
  const arbiter = 'or give the cluster an arbiter: then only one of the two may fence';
  const warn = (text: string, advice: string): readonly Finding[] => [{ level: 'warning', text, advice }];
  const both = 'if the two nodes lose sight of each other';

  if (priorityMs > 0 && !hasPriorities) {
    return warn(
      `priority-fencing-delay protects no node, since no resource has a priority: ${both}, both may be fenced`,
      candidate === undefined ? `${byDevice}; ${arbiter}` : `${setPriority}; ${arbiter}`,
    );
  }
  if (priorityMs > 0) {
    const neededMs = Math.max(deviceMs, 2 * longestMs);
    if (priorityMs >= neededMs && top === next && apartMs < deviceMs) {
      return warn(
        `priority-fencing-delay protects no node while both run something of priority ${top}: ${both}, both may be fenced then`,
        delayFor(devices, one, two, '5s'),
      );
    }
    if (priorityMs >= neededMs) return [];
    return warn(
      `priority-fencing-delay is ${priorityMs / 1000} s, and must be longer than a fence device may take, and than twice its own delay: ${both}, both may be fenced`,
      `systole configure property priority-fencing-delay=${Math.max(15, neededMs / 1000)}s`,
    );
  }
  if (apartMs >= deviceMs && (!isRandom || apartMs > longestMs - Math.max(first.baseMs, second.baseMs))) return [];
  const advice = hasPriorities
    ? `${byPriority}; ${arbiter}`
    : candidate === undefined
      ? `${byDevice}; ${arbiter}`
      : `${setPriority}; ${byPriority}. To favour a node instead: ${byDevice}; ${arbiter}`;
  if (isRandom) return warn(`${both}, chance decides which is fenced, and now and then both are`, advice);
  if (longestMs === 0) return warn(`${both}, each fences the other at the same time, and both are off`, advice);
  if (apartMs === 0) {
    return warn(
      `${both}, both are fenced: the fence devices wait ${first.baseMs / 1000} s for one as for the other`,
      advice,
    );
  }
  const text = `${both}, both may be fenced: one ${apartMs / 1000} s after the other, and a device may take longer`;
  return warn(text, advice);
}

function fenceDevices(configuration: Configuration, items: readonly Item[]): readonly Device[] {
  return allPrimitives(configuration.resources)
    .filter((primitive) => isDevice(primitive, items))
    .map(({ id, parameters }) => {
      const pairs = parameters.flatMap((set) => set.pairs);
      return { id, parameters: Object.fromEntries(pairs.map(({ name = '', value = '' }) => [name, value])) };
    });
}

const isFor = ({ parameters }: Device, node: string): boolean => isFenceHost(parameters, node);

/** The device that waits least is the one that counts. */
function delaysOf(devices: readonly Device[], node: string): ReturnType<typeof readFenceDelays> {
  const all = devices
    .filter((device) => isFor(device, node))
    .map(({ parameters }) => readFenceDelays(parameters, node));
  const least = (name: 'baseMs' | 'maxMs'): number =>
    all.length === 0 ? 0 : Math.min(...all.map((each) => each[name]));
  return { baseMs: least('baseMs'), maxMs: least('maxMs') };
}

/** Commands that have `node` fenced later than the other. */
function delayFor(devices: readonly Device[], node: string, other: string, delay = amount): string {
  return devices
    .filter((device) => isFor(device, node))
    .map((device) => {
      const value = isFor(device, other) ? `"${node}:${delay};${other}:0s"` : delay;
      return `systole resource param ${device.id} set pcmk_delay_base ${value}`;
    })
    .join('; ');
}

/** The priorities that are set, the highest first. */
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

/** What matters most, for want of better knowledge: the first service of the configuration. */
const mostImportant = ({ resources }: Configuration, items: readonly Item[]): string | undefined =>
  resources.find(
    (resource) => resource.kind !== 'template' && !(resource.kind === 'primitive' && isDevice(resource, items)),
  )?.id;
