/**
 * S42: `node reboot` starts an update or a reboot only while the node runs no service, no other node is in the middle of either, and no
 * other node has had a bad update. Without other faults, no node is fenced, no running daemon loses quorum, and every node reboots
 * unless an update is bad.
 */
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

/** The commands are killed when the faults end, which must leave this much time for each node. */
const NODE_REBOOT_MS = 25_000;

export function rebootsInTurn(): Law {
  /** The machines that have started an update, and have not booted again after a good one. */
  const taken = new Map<number, 'update' | 'bad update' | 'shutdown'>();
  const requested = new Set<number>();
  const rebooted = new Set<number>();
  /** Daemons that have had quorum, and are not shutting down. */
  const quorate = new Set<number>();
  /** The machines that are restarting only their daemon. */
  const restarting = new Set<number>();
  let isFaultFree = true;
  let requestedAt = 0;

  const step = (
    { machine, step: next }: Extract<WorldEvent, { type: 'reboot' }>,
    world: TrueWorld,
  ): string | undefined => {
    const name = world.nameOf(machine);
    const other = [...taken].find(([id]) => id !== machine);
    if (next !== 'shutdown' || taken.get(machine) !== 'bad update') taken.set(machine, next);
    if (next === 'shutdown') quorate.delete(machine);
    if (other !== undefined) return `${name} starts its ${next} after the ${other[1]} of ${world.nameOf(other[0])}`;
    const [service] = world.running(machine);
    return service && `${name} starts its ${next} while it runs ${service.instance}`;
  };

  const harmIn = (event: WorldEvent, world: TrueWorld): string | undefined => {
    if (event.type === 'power' && !event.isOn && event.why !== 'rebooted')
      return `${world.nameOf(event.machine)} lost power: ${event.why}`;
    if (event.type === 'seen' && event.seen.part === 'messaging' && event.seen.effect.type === 'quorum') {
      const { state } = event.seen.effect.state;
      if (state === 'held' && taken.get(event.machine) === undefined) quorate.add(event.machine);
      if (state === 'lost' && quorate.has(event.machine) && requested.size > 0)
        return `${world.nameOf(event.machine)} lost quorum`;
    }
    if (event.type !== 'quiet') return undefined;
    isFaultFree = false;
    const isDue =
      world.now - requestedAt >= requested.size * NODE_REBOOT_MS && ![...taken.values()].includes('bad update');
    const [left] = isDue ? requested.difference(rebooted) : [];
    return left === undefined ? undefined : `${world.nameOf(left)} was not rebooted`;
  };

  return {
    id: 'S42',
    statement: 'nodes are updated and rebooted one at a time, and a bad update reaches only one',
    see: (event, world) => {
      if (event.type === 'reboot' && event.isDaemonOnly === true) restarting.add(event.machine);
      if (event.type === 'reboot') return step(event, world);
      const isBack =
        (event.type === 'power' && event.isOn) || (event.type === 'daemonStarted' && restarting.delete(event.machine));
      if (isBack && taken.get(event.machine) === 'shutdown') {
        taken.delete(event.machine);
        rebooted.add(event.machine);
      }
      if (event.type === 'disaster') isFaultFree = false;
      if (event.type === 'fault') {
        const { fault } = event;
        const node = fault.kind === 'operator' && fault.command.type === 'reboot' ? fault.command.node : undefined;
        if (node === undefined || requested.has(node)) isFaultFree = false;
        else {
          if (requested.size === 0) requestedAt = world.now;
          requested.add(node);
        }
      }
      return isFaultFree && requested.size > 0 ? harmIn(event, world) : undefined;
    },
  };
}
