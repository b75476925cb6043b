/** The daemon's part of the procedures that a command drives. The command may be killed, or go down with its machine. */
import type { Cib, Procedure } from '@systole/cib';
import { isDriven } from './driven-record.ts';
import type { Predicting } from './prediction.ts';
import { isTemporary, mayEndStandby, released } from './record.ts';
import { rescueServices, type Snapshot, stateOf } from './services.ts';

export interface Supervisor {
  readonly node: string;
  /** When this daemon started, as Unix time in milliseconds. */
  readonly startedAt: number;
}

/** A deploy that has stopped renewing its turn loses it before it would be reported as stalled. */
const deployMarginMs = 30_000;

/** A reboot and a driven procedure have state machines of their own. */
export const needsSupervision = (procedure: Procedure, self: string): boolean =>
  procedure.kind !== 'reboot' &&
  !isDriven(procedure) &&
  (procedure.kind === 'deploy' ||
    (procedure.node === self && mayEndStandby(procedure)) ||
    ([procedure.holder, procedure.node].includes(self) && isTemporary(procedure)));

/** The next change, if any. */
export function* supervise(snapshot: Snapshot, procedure: Procedure, self: Supervisor): Predicting<Cib | undefined> {
  const { cib, present } = snapshot;
  const { node, holder, deadline = Infinity, data } = procedure;
  const state = stateOf(cib, present);
  // A deploy takes no node out, so any member may release its turn if the holder is gone.
  if (procedure.kind === 'deploy') {
    const isInCharge = holder === self.node || state.nodeByName.get(holder)?.isOnline !== true;
    return isInCharge && present.now > deadline * 1000 - deployMarginMs
      ? released(cib, procedure, { result: 'abandoned', now: present.now })
      : undefined;
  }
  const isOnline = (name: string): boolean => state.nodeByName.get(name)?.isOnline === true;
  const isOverdue = present.now > deadline * 1000;
  // The procedure's node releases the turn of a holder that is lost. `leaving` is from the holder's clock.
  const isAbandoned =
    holder === self.node
      ? isOverdue || self.startedAt > Number(data?.['leaving'] ?? Infinity)
      : isOverdue && !isOnline(holder);
  if (isTemporary(procedure) && isAbandoned && isOnline(node)) {
    // The command that restarts its own machine cannot see it return.
    const hasReturned = holder === node && self.startedAt > Number(data?.['leaving'] ?? Infinity);
    const result = hasReturned && procedure.failure === undefined ? 'succeeded' : 'abandoned';
    return released(cib, procedure, { result, now: present.now });
  }
  return node === self.node ? yield* rescueServices(snapshot, procedure, state) : undefined;
}
