/** Reads the cluster for the report of a command. */
import type { StatusReport } from '@systole/api';
import { type Cib, withQuorum } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { call } from '@systole/procedures/host';
import type { Execution } from './host.ts';

export interface Seen {
  /** It says whether the cluster has quorum. */
  readonly cib: Cib;
  readonly status: StatusReport;
  readonly present: Present;
  /** Milliseconds of a monotonic clock. */
  readonly now: number;
}

/** The host of a command observes the whole status, of which a procedure reads only a part. */
export function* observe(): Execution<Seen> {
  const { cib, status, wall, now } = yield* call('observe');
  const present = { now: wall, timeZone: status.timeZone ?? 'UTC' };
  return { cib: withQuorum(cib, status.quorate), status: status as StatusReport, present, now };
}
