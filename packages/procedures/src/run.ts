/**
 * One run of a procedure. It takes the cluster-wide turn, records each step in it, and repeats requests that a membership
 * change has interrupted. Every step is idempotent, so a later run can resume the procedure from any point.
 */
import type { NetworkChange } from '@systole/api';
import {
  type Cib,
  claimTurn,
  describeProcedure,
  diff,
  type Ending,
  isServiceProcedure,
  procedureOfRun,
  type Procedure,
  proceduresIn,
  type Scope,
  scopeOf,
  type TurnClaim,
  withoutInput,
  withProcedure,
} from '@systole/cib';
import { killedPrograms } from '@systole/diagnostics/outcome/killed-programs';
import { invariant, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { call, type Observation, type Steps } from './host.ts';
import { beginStandby, failProcedure, isTemporary, leaving, mayEndStandby, released, withData } from './record.ts';

export interface RunOptions extends Pick<TurnClaim, 'runId' | 'user'> {
  /** The limit for each wait for the cluster. */
  readonly timeoutMs?: number | undefined;
  readonly isForced: boolean;
}

export type Claim = Pick<TurnClaim, 'kind' | 'node' | 'command'>;

interface StepOptions {
  readonly fields?: Partial<Procedure>;
  readonly data?: Readonly<Record<string, string | undefined>>;
  readonly beginsStandby?: true;
  /** A configuration edit that is committed atomically with the step. */
  readonly edit?: (draft: Draft) => void;
  /** Marks the point of no return: what is left to do if the procedure is cancelled from now on. */
  readonly remains?: string;
  /** For a step that waits for resources or a boot. Any other is overdue much sooner. */
  readonly timeoutMs?: number;
}

/** As long as systemd waits for the daemon to move its resources. */
export const defaultTimeoutMs = 600_000;
/** How long a request is repeated. That covers a membership change, and the loss of the DC. */
const retryMs = 20_000;
/** Votes follow their settings within two seconds, but the lease of a removed HTTP witness lasts up to 15 s. */
const votesTimeoutMs = 20_000;
const shortStepMs = 60_000;
const pollMs = 200;

export const refused = (message: string, details = {}): SystoleError =>
  new SystoleError('refused', message, { details });

/** `scope` is that of the refused procedure. */
export function turnIsTaken(holder: Procedure, scope?: Scope): SystoleError {
  const { command, step, failure } = holder;
  const rule =
    scope && scopeOf(holder)
      ? 'only one procedure at a time can change related services'
      : 'only one procedure can run at a time';
  const state =
    failure === undefined ? `is in progress (${step}); wait for it to finish. If it was interrupted,` : 'has failed;';
  return refused(
    `${rule}, and ${describeProcedure(holder)} ${state} resume it (systole ${command}) or cancel it (systole cluster cancel)`,
    { procedure: withoutInput(holder), ...(scope && { scope }) },
  );
}

const isTransient = ({ code, details }: SystoleError): boolean =>
  ['conflict', 'timedOut', 'noQuorum'].includes(code) || details['reason'] === 'busy';

export class Run {
  readonly options: RunOptions;
  /** Set while this run has the turn. */
  procedure: Procedure | undefined;
  /** The CIB version after the last step. */
  version = '';
  /** Describes the programs that were killed while their node was drained. The procedure continues, and its command then fails. */
  killed: readonly string[] = [];
  #isAborting = false;

  constructor(options: RunOptions) {
    this.options = options;
  }

  get timeoutMs(): number {
    return this.options.timeoutMs ?? defaultTimeoutMs;
  }

  /** @throws SystoleError `refused` if the procedure was cancelled, resumed by another run, or failed by the cluster. */
  *observe(): Steps<Observation> {
    const seen = yield* call('observe');
    const { procedure } = seen.cib.status;
    if (this.procedure === undefined || !this.#isCurrent(seen)) return seen;
    // Once the node is going down, the command only watches, and the daemon may finish the procedure first.
    if (this.procedure.data?.['leaving'] !== undefined) return seen;
    if (procedure?.runId === this.options.runId) {
      if (procedure.failure === undefined || this.#isAborting) return seen;
      throw refused(`${procedure.failure}; for the cause, run: systole status`);
    }
    this.procedure = undefined;
    throw refused(
      procedure === undefined || isServiceProcedure(procedure)
        ? 'this procedure was cancelled'
        : `this procedure was taken over by ${describeProcedure(procedure)}`,
    );
  }

  /** Records the kills on a node between two observations. A daemon that has restarted no longer reports them. */
  recordKills(node: string, before: Observation, now: Observation): void {
    const killed = killedPrograms(before, now.status, (_, where) => where === node);
    this.killed = [...new Set([...this.killed, ...killed])];
  }

  /** A daemon that has just started may not have the newest CIB yet. */
  #isCurrent(seen: Observation): boolean {
    return seen.status.quorate && isOnline(seen, seen.status.node);
  }

  /** Observes the cluster before a procedure starts. @throws SystoleError if it cannot have the turn. */
  *begin({ kind, node, command, runId }: Claim & { readonly runId?: string }): Steps<Observation> {
    const seen = yield* this.poll(({ status }) => status.quorum.state !== 'uncertain', retryMs);
    if (!seen.status.quorate) throw new SystoleError('noQuorum', `"${command}" requires quorum`);
    const { procedure } = seen.cib.status;
    // Another member may have taken over a run since it was read.
    if (procedure === undefined || proceduresIn(seen.cib.status).some((one) => one.runId === runId)) return seen;
    if (procedure.kind !== kind || procedure.node !== node) throw turnIsTaken(procedure);
    return seen;
  }

  /** Runs `steps` with the turn, which must be free. */
  *exclusively<Result>(claim: Claim, steps: Steps<Result>): Steps<Result> {
    yield* this.take(claim);
    return yield* this.thenRelease(steps);
  }

  *thenRelease<Result>(steps: Steps<Result>): Steps<Result> {
    const result = yield* this.orRollBack(steps);
    yield* this.orRollBack(this.release());
    return result;
  }

  /** If `steps` fail, the procedure is rolled back or, if that is too late, left to be resumed. */
  *orRollBack<Result>(steps: Steps<Result>): Steps<Result> {
    try {
      return yield* steps;
    } catch (error) {
      if (!(error instanceof SystoleError) || this.procedure === undefined) throw error;
      const outcome = yield* this.#abort(error, this.procedure);
      throw new SystoleError(error.code, `${error.message}${outcome}`, { details: error.details, cause: error });
    }
  }

  *take(claim: Claim): Steps {
    yield* retrying(() => this.#tryToTake(claim));
  }

  *#tryToTake(claim: Claim): Steps {
    const { cib, status, wall } = yield* this.begin(claim);
    const { runId, user } = this.options;
    const startedAt = Math.floor(wall / 1000);
    const claimed = claimTurn(cib, { ...claim, runId, user, holder: status.node, startedAt, step: 'starting' });
    if (!claimed.ok) throw turnIsTaken(claimed.error);
    // A resumed procedure passes the guard again, and is not blamed for earlier failures.
    const fresh = withData(claimed.value, { leaving: undefined, outageSince: undefined });
    const procedure = { ...fresh, startedAt, deadline: deadlineOf(wall, isTemporary(fresh) ? this.timeoutMs : 0) };
    yield* call('change', diff(cib, withProcedure(cib, procedure)), `${claim.command}: ${procedure.step}`);
    this.procedure = procedure;
  }

  /** Records the next step, an -ing phrase. */
  *step(step: string, { fields, data, edit, remains, beginsStandby, timeoutMs = 0 }: StepOptions = {}): Steps {
    yield* call('progress', step);
    yield* this.#commit(step, (cib, procedure, wall) => {
      const entered = { ...procedure, ...fields, step, deadline: deadlineOf(wall, timeoutMs) };
      const next = withData(entered, { ...data, ...(remains === undefined ? {} : { remains }) });
      const draft = new Draft(cib.configuration);
      edit?.(draft);
      const edited = edit === undefined ? cib : { ...cib, configuration: draft.finish() };
      return beginsStandby === true ? beginStandby(edited, next) : withProcedure(edited, next);
    });
  }

  /** Extends the deadline of the current step, which shows that the command is still running. */
  *renew(): Steps {
    const step = this.procedure?.step ?? '';
    yield* this.#commit(step, (cib, own, wall) => withProcedure(cib, { ...own, deadline: deadlineOf(wall, 0) }));
  }

  /** Records the step that takes the node down. @throws SystoleError `refused` if the daemon finds that unsafe. */
  *leave(step: string, acceptsQuorumLoss = false, data: StepOptions['data'] = {}): Steps {
    yield* call('progress', step);
    const values = { ...data, acceptsQuorumLoss: acceptsQuorumLoss ? 'true' : undefined };
    yield* this.#commit(step, (cib, procedure, wall) => {
      const entered = { ...procedure, step, deadline: deadlineOf(wall, this.timeoutMs) };
      return withProcedure(cib, leaving(withData(entered, values), wall));
    });
  }

  /** Does nothing if the turn has been released already, by the daemon or by an attempt that timed out. */
  *release(ending: Omit<Ending, 'now'> = { result: 'succeeded' }): Steps {
    const text = ending.result === 'succeeded' ? 'finished' : 'cancelled';
    const update: Update = (cib, own, now) => released(cib, own, { ...ending, now });
    yield* retrying(() => this.#tryToCommit(text, update, call('observe')));
  }

  *#commit(text: string, update: Update): Steps {
    yield* retrying(() => this.#tryToCommit(text, update, this.observe()));
  }

  *#tryToCommit(text: string, update: Update, observe: Steps<Observation>): Steps {
    if (this.procedure === undefined) return;
    const seen = yield* observe;
    const { cib, wall } = seen;
    const own = cib.status.procedure;
    if (own?.runId !== this.options.runId) {
      if (!this.#isCurrent(seen)) throw new SystoleError('noQuorum', 'this node has no quorum');
      this.procedure = undefined;
      return;
    }
    const next = update(cib, own, wall);
    invariant(
      proceduresIn(next.status).every((one) => one.runId === own.runId || proceduresIn(cib.status).includes(one)),
      'a run updates or releases only its own turn',
    );
    const change = diff(cib, next);
    this.version = yield* call('change', change, `${own.command}: ${text}`);
    this.procedure = procedureOfRun(next.status, own.runId);
  }

  /** Changes the configuration files of all nodes or, with `isDryRun`, has the members check the change. */
  *changeSettings(change: NetworkChange, isDryRun = false): Steps {
    yield* retrying(() => call('changeSettings', change, isDryRun));
  }

  /** Sets a node's votes, and waits until they count. */
  *setVotes(node: string, votes: number): Steps {
    yield* this.changeSettings({ type: 'setQuorum', settings: { votes: { [node]: votes } } });
    yield* this.untilVotesSettle();
  }

  *untilVotesSettle(): Steps {
    const what = 'the votes to change, which needs quorum under both the old and the new votes (systole quorum status)';
    yield* this.until(what, ({ settings }) => settings.quorum.isSettled, votesTimeoutMs);
  }

  /** @throws SystoleError `timedOut`. */
  *until(what: string, isReached: (seen: Observation) => boolean, timeoutMs = this.timeoutMs): Steps<Observation> {
    const seen = yield* this.poll(isReached, timeoutMs);
    if (isReached(seen)) return seen;
    throw new SystoleError('timedOut', `timed out after ${Math.round(timeoutMs / 1000)} s waiting for ${what}`);
  }

  /** Returns the first observation that meets the condition, or the last one before giving up. */
  *poll(isReached: (seen: Observation) => boolean, timeoutMs: number): Steps<Observation> {
    let seen = yield* this.observe();
    for (const end = seen.now + timeoutMs; !isReached(seen) && seen.now <= end; seen = yield* this.observe())
      yield* call('sleep', pollMs);
    return seen;
  }

  /** Undoes what can be undone and releases the turn. Returns sentences that say what happened. */
  *rollBack(cause?: string): Steps<readonly string[]> {
    if (this.procedure === undefined) return [];
    const { node, restoresVotes } = this.procedure;
    const notes = [...rollbackNotes(this.procedure)];
    const { settings } = yield* this.observe();
    if (restoresVotes !== undefined && settings.members.some(({ name, votes }) => name === node && votes === 0)) {
      if (settings.members.every((member) => member.isOnline)) yield* this.setVotes(node, restoresVotes);
      else notes.push(`When all nodes are online, restore the vote: systole quorum votes ${node}=${restoresVotes}`);
    }
    yield* this.release(cause === undefined ? { result: 'cancelled' } : { result: 'rolledBack', cause });
    return notes;
  }

  /** Returns the lines to add to the error message. */
  *#abort(error: SystoleError, procedure: Procedure): Steps<string> {
    const { command, data } = procedure;
    this.#isAborting = true;
    const advice = `\nResume the procedure (systole ${command}), or cancel it (systole cluster cancel).`;
    if (error.code === 'unavailable' || error.code === 'noQuorum') return advice;
    try {
      if (isTemporary(procedure) || (error.code !== 'timedOut' && data?.['remains'] === undefined))
        return (yield* this.rollBack(error.message)).map((note) => `\n${note}`).join('');
      yield* this.#commit('failed', (cib, own) => failProcedure(cib, own, error.message));
      return advice;
    } catch (second) {
      if (!(second instanceof SystoleError)) throw second;
      return `\nThe procedure could not be ended: ${second.message}${advice}`;
    }
  }
}

type Update = (cib: Cib, procedure: Procedure, wall: number) => Cib;

/** A step is overdue only some time after its command would have given up. */
const deadlineOf = (wall: number, timeoutMs: number): number => Math.ceil((wall + timeoutMs + shortStepMs) / 1000);

export function rollbackNotes(procedure: Procedure): readonly string[] {
  const note = mayEndStandby(procedure) ? `${procedure.node} is no longer in standby.` : procedure.data?.['remains'];
  return note === undefined ? [] : [note];
}

/** Repeats an attempt that a membership change or a concurrent change has interrupted. */
export function* retrying<Result>(attempt: () => Steps<Result>): Steps<Result> {
  for (let end: number | undefined; ; yield* call('sleep', pollMs)) {
    try {
      return yield* attempt();
    } catch (error) {
      if (!(error instanceof SystoleError) || !isTransient(error)) throw error;
      const { now } = yield* call('observe');
      end ??= now + retryMs;
      if (now > end) throw error;
    }
  }
}

export const isOnline = ({ status }: Observation, node: string): boolean =>
  status.nodes.some(({ name, state }) => name === node && state === 'online');
