/**
 * The part of L1 about the cluster settings: all members have the same nodes, votes, links and timing, in their files and
 * in effect, and these include every change that was acknowledged to the operator of a growing or shrinking cluster.
 */
import { byNumber } from '@systole/kernel';
import { sharedOf } from '../../world/machines/configuration-file.ts';
import type { Machine } from '../../world/machines/machine.ts';
import type { World } from '../../world/world.ts';

/** Each setting as text that is equal for equal values. Undefined if the node does not report it. */
type Described = Readonly<Record<string, string | undefined>>;

const listed = (items: Iterable<string>): string => [...items].toSorted().join(' ');

const sorted = (section: object = {}): string =>
  listed(
    Object.entries(section).map(
      ([name, value]) => `${name}=${typeof value === 'object' ? `(${sorted(value as object)})` : String(value)}`,
    ),
  );

const numbers = (ids: Iterable<number>): string => [...ids].toSorted(byNumber).join(' ');

function settingsOf(machine: Machine, world: World): Described {
  const { nodes, links, quorum, timing } = sharedOf(machine);
  const network = world.networkOf(machine.id);
  const voters = world.votersOf(machine.id);
  const members = world.cibOf(machine.id)?.configuration.nodes.filter(({ type = 'member' }) => type === 'member');
  return {
    nodes: listed(nodes),
    'nodes in the CIB': members && listed(members.map(({ name }) => name)),
    'quorum settings': sorted(quorum),
    votes: voters && sorted(Object.fromEntries(voters)),
    links: numbers(links.map(({ id }) => id)),
    'links in effect': network && numbers(network.links.map(({ id }) => id)),
    timing: sorted(timing),
    'timing in effect': network && String(network.timing.suspectMs),
  };
}

/** The values that the operator's commands must have resulted in. */
function expectedSettings(world: World): Described {
  const names = world.machines.map(({ name }) => name);
  const { suspectMs, links } = world.memberChanges.acknowledged;
  const common = { nodes: listed(names), 'nodes in the CIB': listed(names), 'timing in effect': suspectMs?.toString() };
  if (world.settings.spares === undefined) return common;
  return {
    ...common,
    votes: listed(names.map((name) => `${name}=1`)),
    'links in effect': numbers(links),
  };
}

/** Describes the first setting that is wrong on some member; undefined if there is none. */
export function wrongSetting(world: World): string | undefined {
  const [first] = world.machines;
  if (first === undefined) return undefined;
  const ofFirst = settingsOf(first, world);
  const expected = expectedSettings(world);
  for (const machine of world.machines) {
    for (const [what, value] of Object.entries(settingsOf(machine, world))) {
      const wanted = expected[what] ?? ofFirst[what];
      if (value === undefined || wanted === undefined || value === wanted) continue;
      return `${machine.name} has ${what} "${value}", ${expected[what] === undefined ? `and ${first.name} has` : 'instead of'} "${wanted}"`;
    }
  }
  return undefined;
}
