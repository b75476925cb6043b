/**
 * S29: commands, results and requests are sent as soon as possible. None waits for an unrelated event, such as the next
 * view.
 */
import { LastReports } from '../shared/last-reports.ts';
import type { Law } from '../shared/law.ts';

const EVERY_MS = 250;

export function nothingWaitsNeedlessly(): Law {
  const lastReports = new LastReports();
  /** Daemons that had waiting messages at the previous check, with their view. */
  let waiting = new Map<number, number>();
  let next = 0;
  return {
    id: 'S29',
    statement: 'no message waits in an agreed, quorate view',
    see: (event, world) => {
      lastReports.see(event, world.now);
      if (world.now < next) return undefined;
      next = world.now + EVERY_MS;
      const before = waiting;
      waiting = new Map();
      for (const { daemon, machine, quorum, integrated } of lastReports.all) {
        if (quorum !== 'held' || integrated === undefined) continue;
        const count = world.queueUsage(machine).find(({ queue }) => queue === 'crm outbox')?.count ?? 0;
        if (count === 0) continue;
        if (before.get(daemon) === integrated.number)
          return `${count} messages wait on ${world.nameOf(machine)}, although view ${integrated.number} is agreed and quorate`;
        waiting.set(daemon, integrated.number);
      }
      return undefined;
    },
  };
}
