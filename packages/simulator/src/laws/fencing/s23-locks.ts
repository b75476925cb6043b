/**
 * S23: kernels resume locking without a machine only after that machine can no longer write.
 *
 * A machine that has rebooted holds none of its locks. While the original's daemon is dead, the others cannot
 * distinguish the rebooted machine from a clone of it; fencing guarantees that the original is off by then. Without
 * fencing there is no such guarantee, and the manual requires fencing for cluster file systems. The law therefore
 * exempts cloned machines in clusters without fencing.
 */
import { firstCopy, isCopy } from '../../world/machines/machine-names.ts';
import type { Law } from '../shared/law.ts';

export function locksAreShared(): Law {
  /** The machines whose kernels are granting locks, each with the lockspace members that it believes in. */
  const sharing = new Map<number, string>();
  /** Machines of which a copy has been powered on. */
  const copied = new Set<number>();
  return {
    id: 'S23',
    statement: 'no kernel grants locks with a new membership while another still grants them with the old one',
    see: (event, world) => {
      if (event.type === 'power') sharing.delete(event.machine);
      if (event.type === 'daemonStarted' && isCopy(event.machine)) copied.add(event.machine - firstCopy);
      if (event.type !== 'locks') return undefined;
      const { machine, members } = event;
      sharing.delete(machine);
      if (members === undefined) return undefined;
      const own = members.join(', ');
      const other = [...sharing].find(
        ([one, shared]) => shared !== own && (world.settings.fencing || !copied.has(one)),
      );
      sharing.set(machine, own);
      if (other === undefined) return undefined;
      const [id, shared] = other;
      return `${world.nameOf(machine)} shares locks with ${own}, while ${world.nameOf(id)} does with ${shared}`;
    },
  };
}
