/**
 * S16: one node name belongs to one machine. A running machine is not displaced by a clone that is powered on beside
 * it.
 */
import { nodeIdOf } from '@systole/kernel';
import { firstCopy, isCopy, machineName } from '../../world/machines/machine-names.ts';
import type { Law } from '../shared/law.ts';

interface Copy {
  readonly daemon: number;
  readonly incarnation: number;
}

export function oneMachinePerName(): Law {
  /** The running daemon of each machine. */
  const running = new Map<number, number>();
  /**
   * Daemons that have been in a view with other nodes. A node that shut down gracefully and has not rejoined has
   * released its name.
   */
  const members = new Set<number>();
  /**
   * For each copy, the original's daemon that was running when the copy was powered on, as long as it keeps running.
   */
  const holders = new Map<number, number>();
  const copies = new Map<number, Copy>();
  /** As `MACHINE/NODE`: the machine has seen the node shut down or being fenced, and has not seen it return. */
  const released = new Set<string>();
  return {
    id: 'S16',
    statement: 'a copy of a machine does not become a member while the original is running',
    see: (event, world) => {
      if (event.type === 'daemonStarted') {
        running.set(event.machine, event.daemon);
        const holder = running.get(event.machine - firstCopy);
        if (isCopy(event.machine) && holder !== undefined && members.has(holder) && !holders.has(event.machine))
          holders.set(event.machine, holder);
      }
      if (event.type === 'daemonEnded') {
        running.delete(event.machine);
        members.delete(event.daemon);
        for (const [copy, daemon] of holders) if (daemon === event.daemon) holders.delete(copy);
      }
      if (event.type !== 'seen') return undefined;
      if (event.seen.effect.type === 'report' && event.seen.effect.event === 'node.fenced')
        released.add(`${event.machine}/${nodeIdOf(String(event.seen.effect.fields['node']))}`);
      if (event.seen.part !== 'messaging') return undefined;
      const { effect } = event.seen;
      if (effect.type === 'view' && effect.view.members.length > 1) members.add(event.daemon);
      if (isCopy(event.machine) && effect.type === 'save')
        copies.set(event.machine, { daemon: event.daemon, incarnation: effect.record.incarnation });
      if (effect.type !== 'view' || isCopy(event.machine)) return undefined;
      for (const [machine, { daemon, incarnation }] of copies) {
        const original = machineName(machine - firstCopy);
        const node = nodeIdOf(original);
        if (!effect.view.members.some((member) => member.node === node && member.incarnation === incarnation)) continue;
        // This daemon may never have seen the running original.
        if (released.has(`${event.machine}/${node}`)) return undefined;
        if (holders.has(machine) && event.daemon <= daemon)
          return `${world.nameOf(event.machine)} is in a view with the ${world.nameOf(machine)}, while ${original} still runs`;
      }
      for (const { node, cause } of effect.departed) if (cause === 'left') released.add(`${event.machine}/${node}`);
      for (const { node } of effect.view.members) released.delete(`${event.machine}/${node}`);
      return undefined;
    },
  };
}
