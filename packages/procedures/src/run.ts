/**
 * One run of a procedure. It takes the cluster-wide turn, records each step in it, and repeats requests that a membership
 * change has interrupted. Every step is idempotent, so a later run can resume the procedure from any point.
 */
import type { NetworkChange } from '@systole/api';
import { claimTurn, describeProcedure, diff, type Procedure, type TurnClaim, withProcedure } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft';
import { setNodeAttribute } from '@systole/language/edits/edits';
import { call, type Observation, type Steps } from './host.ts';

export interface RunOptions extends Pick<TurnClaim, 'runId' | 'user'> {
  /** The limit for each wait for the cluster. */
  readonly timeoutMs?: number | undefined;
  readonly isForced: boolean;
}

export type Claim = Pick<TurnClaim, 'kind' | 'node' | 'command'>;

export interface StepOptions {
  readonly fields?: Partial<Procedure>;
  /** A configuration edit that is committed atomically with the step. */
  readonly edit?: (draft: Draft) => void;
  /** Marks the point of no return: what is left to do if the procedure is cancelled from now on. */
  readonly remains?: string;
  /** Whether the step waits for resources. Any other is overdue much sooner. */
  readonly isLong?: boolean;
}

/** As long as systemd waits for the daemon to move its resources. */
const defaultTimeoutMs = 600_000;
/** How long a request is repeated. That covers a membership change, and the loss of the DC. */
const retryMs = 20_000;
/** Votes follow their settings within two seconds, but the lease of a removed HTTP witness lasts up to 15 s. */
const votesTimeoutMs = 20_000;
const shortStepMs = 60_000;
const pollMs = 200;

export const refused = (message: string): SystoleError => new SystoleError('refused', message);

export function turnIsTaken(holder: Procedure): SystoleError {
  const { command, step, failure } = holder;
  const state =
    failure === undefined ? `is in progress (${step}); wait for it to finish. If it was interrupted,` : 'has failed;';
  return new SystoleError(
    'refused',
    `only one procedure can run at a time, and ${describeProcedure(holder)} ${state} resume it (systole ${command}) or cancel it (systole cluster cancel)`,
    { details: { procedure: holder } },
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
  /** A daemon of an earlier release refuses to store the turn. */
  #isStored = true;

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
    // A daemon that has just started may not have the newest CIB yet.
    const isCurrent = this.#isStored && seen.status.quorate && isOnline(seen, seen.status.node);
    if (this.procedure === undefined || !isCurrent) return seen;
    if (procedure?.runId === this.options.runId) {
      if (procedure.failure === undefined || this.procedure.failure !== undefined) return seen;
      this.procedure = procedure;
      throw refused(procedure.failure);
    }
    this.procedure = undefined;
    throw refused(
      procedure === undefined
        ? 'this procedure was cancelled'
        : `this procedure was taken over by ${describeProcedure(procedure)}`,
    );
  }

  /** Observes the cluster before a procedure starts. @throws SystoleError if it cannot have the turn. */
  *begin({ kind, node, command }: Claim): Steps<Observation> {
    const seen = yield* this.observe();
    if (!seen.status.quorate) throw new SystoleError('noQuorum', `"${command}" requires quorum`);
    const { procedure } = seen.cib.status;
    if (procedure !== undefined && (procedure.kind !== kind || procedure.node !== node)) throw turnIsTaken(procedure);
    return seen;
  }

  /** Runs `steps` with the turn. If they fail, the procedure is rolled back or, if that is too late, left to be resumed. */
  *exclusively<Result>(claim: Claim, steps: Steps<Result>): Steps<Result> {
    yield* this.take(claim);
    try {
      const result = yield* steps;
      yield* this.release('finished');
      return result;
    } catch (error) {
      if (!(error instanceof SystoleError) || this.procedure === undefined) throw error;
      const outcome = yield* this.#abort(error, this.procedure);
      throw new SystoleError(error.code, `${error.message}${outcome}`, { details: error.details, cause: error });
    }
  }

  *take(claim: Claim): Steps {
    yield* this.#retry(() => this.#tryToTake(claim));
  }

  *#tryToTake(claim: Claim): Steps {
    const { cib, status, wall } = yield* this.begin(claim);
    const { runId, user } = this.options;
    const startedAt = Math.floor(wall / 1000);
    const claimed = claimTurn(cib, { ...claim, runId, user, holder: status.node, startedAt, step: 'starting' });
    if (!claimed.ok) throw turnIsTaken(claimed.error);
    const procedure = { ...claimed.value, deadline: startedAt + shortStepMs / 1000 };
    try {
      yield* call('change', diff(cib, withProcedure(cib, procedure)), `${claim.command}: ${procedure.step}`);
    } catch (error) {
      if (!(error instanceof SystoleError) || error.code !== 'invalid') throw error;
      this.#isStored = false;
    }
    this.procedure = procedure;
  }

  /** Records the next step, an -ing phrase. */
  *step(step: string, { fields, edit, remains, isLong = false }: StepOptions = {}): Steps {
    yield* call('progress', step);
    yield* this.#commit(step, edit, (procedure, wall) => ({
      ...procedure,
      ...fields,
      step,
      deadline: Math.ceil((wall + (isLong ? this.timeoutMs : shortStepMs)) / 1000),
      ...(remains === undefined ? {} : { data: { ...procedure.data, remains } }),
    }));
  }

  *release(outcome: string, edit?: StepOptions['edit']): Steps {
    yield* this.#commit(outcome, edit, () => undefined);
  }

  *#commit(text: string, edit: StepOptions['edit'], update: Update): Steps {
    yield* this.#retry((isRepeated) => this.#tryToCommit(text, edit, update, isRepeated));
  }

  *#tryToCommit(text: string, edit: StepOptions['edit'], update: Update, isRepeated: boolean): Steps {
    const own = this.procedure;
    if (own === undefined) return;
    // An attempt that timed out may have released the turn.
    if (isRepeated && update(own, 0) === undefined && this.#isStored) {
      const { cib } = yield* call('observe');
      if (cib.status.procedure?.runId !== own.runId) return void (this.procedure = undefined);
    }
    const { cib, wall } = yield* this.observe();
    if (this.#isStored && cib.status.procedure?.runId !== own.runId)
      throw new SystoleError('noQuorum', 'this node has no quorum');
    const next = update(own, wall);
    const draft = new Draft(cib.configuration);
    edit?.(draft);
    const edited = edit === undefined ? cib : { ...cib, configuration: draft.finish() };
    const change = diff(cib, this.#isStored ? withProcedure(edited, next) : edited);
    this.version = yield* call('change', change, `${own.command}: ${text}`);
    this.procedure = next;
  }

  /** Changes the configuration files of all nodes or, with `isDryRun`, has the members check the change. */
  *changeSettings(change: NetworkChange, isDryRun = false): Steps {
    yield* this.#retry(() => call('changeSettings', change, isDryRun));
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
    let seen = yield* this.observe();
    for (const end = seen.now + timeoutMs; !isReached(seen); seen = yield* this.observe()) {
      if (seen.now > end)
        throw new SystoleError('timedOut', `timed out after ${Math.round(timeoutMs / 1000)} s waiting for ${what}`);
      yield* call('sleep', pollMs);
    }
    return seen;
  }

  /** Undoes what can be undone and releases the turn. Returns sentences that say what happened. */
  *rollBack(): Steps<readonly string[]> {
    if (this.procedure === undefined) return [];
    const { node, restoresOnline, restoresVotes, data: { remains } = {} } = this.procedure;
    const notes = remains === undefined ? [] : [remains];
    const { settings } = yield* this.observe();
    if (restoresVotes !== undefined && settings.members.some(({ name, votes }) => name === node && votes === 0)) {
      if (settings.members.every((member) => member.isOnline)) yield* this.setVotes(node, restoresVotes);
      else notes.push(`When all nodes are online, restore the vote: systole quorum votes ${node}=${restoresVotes}`);
    }
    const isRestored = restoresOnline === true && remains === undefined;
    yield* this.release('cancelled', (draft) => {
      if (isRestored && draft.nodeNames.includes(node)) setNodeAttribute(draft, [node], 'standby', undefined);
    });
    return isRestored ? [`${node} is no longer in standby.`, ...notes] : notes;
  }

  /** Returns the lines to add to the error message. */
  *#abort(error: SystoleError, { command, data }: Procedure): Steps<string> {
    const advice = `\nResume the procedure (systole ${command}), or cancel it (systole cluster cancel).`;
    if (error.code === 'unavailable' || error.code === 'noQuorum') return advice;
    try {
      if (error.code !== 'timedOut' && data?.['remains'] === undefined)
        return (yield* this.rollBack()).map((note) => `\n${note}`).join('');
      yield* this.#commit('failed', undefined, (procedure) => ({ ...procedure, failure: error.message }));
      return advice;
    } catch (second) {
      if (!(second instanceof SystoleError)) throw second;
      return `\nThe procedure could not be ended: ${second.message}${advice}`;
    }
  }

  *#retry(attempt: (isRepeated: boolean) => Steps): Steps {
    for (let end: number | undefined; ;) {
      try {
        return yield* attempt(end !== undefined);
      } catch (error) {
        if (!(error instanceof SystoleError) || !isTransient(error)) throw error;
        const { now } = yield* call('observe');
        end ??= now + retryMs;
        if (now > end) throw error;
      }
      yield* call('sleep', pollMs);
    }
  }
}

type Update = (procedure: Procedure, wall: number) => Procedure | undefined;

export const isOnline = ({ status }: Observation, node: string): boolean =>
  status.nodes.some(({ name, state }) => name === node && state === 'online');
