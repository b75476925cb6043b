/** S140: a replicated database loses no more acknowledged writes than its guarantee allows, and maintenance does not pause them. */
import type { Guarantee } from '@systole/ra/replication/record';
import { databaseMaxLagMs, databaseMonitorMs } from '../../plan/databases.ts';
import type { Law } from '../shared/law.ts';

/** The bound that the manual states for Redis. */
const LOSS_MAX_MS = databaseMaxLagMs + 2 * databaseMonitorMs;

export function boundedLoss(guarantee: Guarantee): Law {
  let hasFailed = false;
  let hadMaintenance = false;
  /** The machines in maintenance, as long as only their daemons have been restarted. */
  let inMaintenance: Set<number | undefined> | undefined = new Set();
  return {
    id: 'S140',
    statement:
      'a synchronous database and a planned switchover lose no acknowledged write, and Redis at most those of 14 s; a restart of a daemon in maintenance pauses no write',
    see: (event, world) => {
      if (event.type === 'fault') {
        const { fault } = event;
        if (!['operator', 'leave'].includes(fault.kind)) hasFailed = true;
        if (fault.kind === 'operator' && fault.command.type === 'maintenance') {
          hadMaintenance = true;
          if (fault.command.isOn) inMaintenance?.add(fault.command.node);
          else inMaintenance?.delete(fault.command.node);
        } else if (fault.kind !== 'leave' || inMaintenance?.has(fault.node) !== true) inMaintenance = undefined;
      }
      if (event.type === 'writesResumed' && hadMaintenance && inMaintenance !== undefined)
        return `no write was acknowledged for ${event.pausedMs} ms because of maintenance`;
      if (event.type !== 'writesLost') return undefined;
      const allowedMs = guarantee === 'asynchronous' && hasFailed ? LOSS_MAX_MS : 0;
      return event.lostMs > allowedMs
        ? `the primary on ${world.nameOf(event.machine)} lacks the acknowledged writes of ${event.lostMs} ms`
        : undefined;
    },
  };
}
