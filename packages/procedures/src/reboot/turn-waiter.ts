/** Decides, for a reboot command that does not have the turn yet, whether to take it, wait or give up. */
import { type Cib, describeProcedure, type Procedure } from '@systole/cib';
import { catchUpTimeoutMs } from '@systole/diagnostics/findings/switchover';
import { formatDuration } from '@systole/kernel';
import { type ClusterFacts, firstOf, obstaclesTo, turnObstacle } from '../obstacles.ts';
import { stateOf } from '../services.ts';
import { phaseOf } from './phases.ts';
import { isServing } from './redundancy.ts';
import { obstacleTo, type RebootRequest, resumeReboot, startReboot } from './start.ts';

/** Nodes that serve nothing go first, so services move as rarely as possible and a bad update hits a standby. */
const serverDelayMs = 5000;
/** How long a scheduled command waits for another node's timer to resume a reboot that failed in an earlier round. */
const resumeWaitMs = 120_000;

export type WaiterDecision =
  | { readonly type: 'commit'; readonly cib: Cib }
  | { readonly type: 'wait'; readonly reason: string }
  | { readonly type: 'giveUp'; readonly code: 'refused' | 'timedOut'; readonly reason: string };

export class TurnWaiter {
  readonly #request: RebootRequest;
  #seen: Procedure | undefined;
  /** The timeout counts from the last progress of another procedure. */
  #progressAt: number;
  #readySince: number | undefined;
  /** The run that had already failed when this command first looked. */
  #failedBefore: { readonly runId: string | undefined } | undefined;

  constructor(request: RebootRequest, now: number) {
    this.#request = request;
    this.#progressAt = now;
  }

  /** Whether `decide` needs the node's loss and the standby checks. */
  needsAnalysis({ status: { procedure } }: Cib): boolean {
    return procedure === undefined || this.#isResumable(procedure);
  }

  decide(facts: ClusterFacts): WaiterDecision {
    const { cib, present } = facts;
    const { procedure } = cib.status;
    const previous = this.#seen;
    if (procedure?.runId !== previous?.runId || procedure?.step !== previous?.step) this.#progressAt = present.now;
    this.#seen = procedure;
    this.#failedBefore ??= { runId: procedure?.failure === undefined ? undefined : procedure.runId };
    const isReleased =
      previous !== undefined && procedure?.runId !== previous.runId && previous.node !== procedure?.node;
    if (isReleased && previous.node !== this.#request.node && (phaseOf(previous) ?? 'syncing') !== 'syncing')
      return { type: 'giveUp', code: 'refused', reason: `${describeProcedure(previous)} was cancelled` };
    if (procedure !== undefined && !this.#isResumable(procedure)) return this.#behind(procedure, present.now);
    const resumed = facts.isIdle ? resumeReboot(this.#request, cib, present.now) : undefined;
    if (resumed !== undefined) return { type: 'commit', cib: resumed };
    const obstacle = obstacleTo(this.#request, facts);
    if (obstacle !== undefined) return this.#wait(obstacle, present.now);
    this.#readySince ??= present.now;
    if (present.now - this.#readySince < serverDelayMs && isServing(this.#request.node, stateOf(cib, present)))
      return { type: 'wait', reason: 'nodes without services go first' };
    const backlog = this.#request.isForced ? undefined : firstOf(obstaclesTo(this.#request.node, facts), 'backlog');
    if (backlog !== undefined && present.now - this.#readySince < catchUpTimeoutMs)
      return { type: 'wait', reason: backlog };
    return { type: 'commit', cib: startReboot(this.#request, facts) };
  }

  #isResumable({ kind, node, failure }: Procedure): boolean {
    return kind === 'reboot' && node === this.#request.node && failure !== undefined;
  }

  #behind(procedure: Procedure, now: number): WaiterDecision {
    const { runId, kind, node, deadline = 0, failure } = procedure;
    const { text } = turnObstacle(procedure, now);
    if (failure !== undefined) {
      const mayResume = this.#request.isScheduled === true && kind === 'reboot' && runId === this.#failedBefore?.runId;
      return mayResume && now - this.#progressAt < resumeWaitMs
        ? this.#wait(text, now)
        : { type: 'giveUp', code: 'refused', reason: text };
    }
    if (kind === 'reboot' && node === this.#request.node)
      return { type: 'giveUp', code: 'refused', reason: `${describeProcedure(procedure)} is already in progress` };
    // The other command may have a longer timeout than this one.
    this.#progressAt = Math.max(this.#progressAt, Math.min(now, deadline * 1000));
    return this.#wait(text, now);
  }

  #wait(reason: string, now: number): WaiterDecision {
    const { timeoutMs } = this.#request;
    this.#readySince = undefined;
    return now - this.#progressAt > timeoutMs
      ? { type: 'giveUp', code: 'timedOut', reason: `timed out after ${formatDuration(timeoutMs)}: ${reason}` }
      : { type: 'wait', reason };
  }
}
