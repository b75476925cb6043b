/**
 * S37: a removed node stays removed until an operator adds it again. It is in no later quorate view or its CIB, it is not a
 * voter, and its machine does not gain quorum if it is powered on again.
 *
 * A removal is lost, like any other change, if the operator continues without the only node that has received it.
 */
import type { Cib } from '@systole/cib';
import { nodeIdOf } from '@systole/kernel';
import type { Law } from '../shared/law.ts';
import { LastReports } from '../shared/last-reports.ts';

const lists = (cib: Cib | undefined, name: string): boolean =>
  cib?.configuration.nodes.some((node) => node.name === name) === true;

export function removedNodesStayRemoved(): Law {
  const lastReports = new LastReports();
  const cibs = new Map<number, Cib>();
  /** The last CIB of each machine that has not been given up. */
  const cibOnMachine = new Map<number, Cib>();
  const removedAt = new Map<number, number>();
  return {
    id: 'S37',
    statement: 'a removed node does not reappear in the membership, the CIB or the votes',
    see: (event, world) => {
      const report = lastReports.see(event, world.now);
      if (event.type === 'roster') {
        if (event.step === 'removed') removedAt.set(event.machine, world.now);
        if (event.step === 'adding') removedAt.delete(event.machine);
        if (event.step === 'abandoned') {
          cibOnMachine.delete(event.machine);
          const remaining = [...cibOnMachine].flatMap(([machine, cib]) => (removedAt.has(machine) ? [] : [cib]));
          for (const machine of removedAt.keys())
            if (remaining.every((cib) => lists(cib, world.nameOf(machine)))) removedAt.delete(machine);
        }
      }
      if (event.type !== 'seen' || report === undefined) return undefined;
      const { effect } = event.seen;
      const before = cibs.get(event.daemon);
      if (event.seen.part === 'crm' && event.seen.effect.type === 'cibChanged') {
        cibs.set(event.daemon, event.seen.effect.after);
        cibOnMachine.set(event.machine, event.seen.effect.after);
      }
      if (report.quorum !== 'held' || !['cibChanged', 'integrated', 'quorum'].includes(effect.type)) return undefined;
      const here = world.nameOf(event.machine);
      for (const [machine, at] of removedAt) {
        const name = world.nameOf(machine);
        if (machine === event.machine) return `${name} was removed, but has quorum`;
        if (report.integrated === undefined) continue;
        // In the view of the removal, a member may not have received it yet.
        const isLater = report.activeAt > at;
        if (lists(cibs.get(event.daemon), name) && (isLater || !lists(before, name)))
          return `${name} was removed, but is in the CIB of ${here}`;
        if (isLater && report.members.includes(nodeIdOf(name)))
          return `${name} was removed, but is in the view of ${here}`;
        if (isLater && world.votersOf(event.machine)?.has(name) === true)
          return `${name} was removed, but ${here} counts its vote`;
      }
      return undefined;
    },
  };
}
