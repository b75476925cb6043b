/** S140: a replicated database loses no more acknowledged writes than its guarantee allows. */
import type { Guarantee } from '@systole/ra/replication/record';
import { databaseMaxLagMs, databaseMonitorMs } from '../../plan/databases.ts';
import type { Law } from '../shared/law.ts';

/** The bound that the manual states for Redis. */
const LOSS_MAX_MS = databaseMaxLagMs + 2 * databaseMonitorMs;

export function boundedLoss(guarantee: Guarantee): Law {
  let hasFailed = false;
  return {
    id: 'S140',
    statement:
      'a synchronous database and a planned switchover lose no acknowledged write, and Redis at most those of 14 s',
    see: (event, world) => {
      if (event.type === 'fault' && !['operator', 'leave'].includes(event.fault.kind)) hasFailed = true;
      if (event.type !== 'writesLost') return undefined;
      const allowedMs = guarantee === 'asynchronous' && hasFailed ? LOSS_MAX_MS : 0;
      return event.lostMs > allowedMs
        ? `the primary on ${world.nameOf(event.machine)} lacks the acknowledged writes of ${event.lostMs} ms`
        : undefined;
    },
  };
}
