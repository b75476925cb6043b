/** Decides the next move of a driven procedure. Each daemon that has quorum asks for it, one move at a time (`driver.ts`). */
import {
  type Cib,
  checkAccess,
  type CurrentRun,
  currentRuns,
  describeCurrentRun,
  diff,
  type Ending,
  isAclEnabled,
  type Procedure,
  procedureOfRun,
  refusalText,
  resourceKey,
  scopeOf,
  type ServiceOrigin,
  withOutcome,
  withOutcomes,
  withoutRun,
  withProcedure,
  withUnreportedOutcome,
} from '@systole/cib';
import { defined, type ErrorCode, invariant, SystoleError } from '@systole/kernel';
import type { ClusterState } from '@systole/pe';
import {
  cancelled,
  type Failure,
  inputOf,
  isForced,
  type Progress,
  progressOf,
  restrictedUserOf,
  startingStep,
  withProgress,
} from '../driven-record.ts';
import type { Reply, Request } from '../driven-requests.ts';
import {
  type Action,
  type Ban,
  type Commit,
  type Decision,
  done,
  lifting,
  type Round,
  type Situation,
  type Step,
} from '../driven-steps.ts';
import { failProcedure, withData } from '../record.ts';
import { stateOf } from '../services.ts';
import type { Task } from '../task.ts';

/** The result of a task or a request, or why the cluster has refused an edit. It counts only for the move that has this `key`. */
export interface Report {
  readonly key: string;
  readonly problem?: string;
  readonly code?: ErrorCode;
  readonly reply?: Reply;
  /** What the task has returned, as JSON. */
  readonly output?: string;
}

export type Next = { readonly key: string } & (
  | { readonly task: Task }
  | { readonly request: Request }
  | { readonly cib: Cib }
);

/** The kinds of procedures that a driver can execute. */
export interface Kinds {
  /** `holder` is the node on which the command was run. Undefined for a kind of a later release. */
  readonly stepsOf: (kind: string, input: unknown, holder: string) => readonly Step[] | undefined;
  /** The service that the procedure changes, if any, and the subcommand. */
  readonly subjectOf: (kind: string, input: unknown) => Pick<ServiceOrigin, 'verb' | 'service'> | undefined;
}

/** What a driver knows besides the CIB. */
interface Local {
  readonly kinds: Kinds;
  readonly self: string;
  readonly runId: string;
  readonly report: Report | undefined;
  /** The result of the last `forecast` request. The driver makes it between an action's own request and its edit. */
  readonly forecast?: Report | undefined;
  readonly lasted: (condition: string) => number;
}

const defaultTimeoutMs = 60_000;
/** A step that waits fails before it would be reported as stalled. */
const marginMs = 30_000;
/** How long the memory of a procedure that has ended is kept for its command. */
const endedMs = 10_000;

/** How long a procedure waits for the run of a job before it is rolled back. It keeps the turn meanwhile. */
export const runWaitMs = 3_600_000;

/** Concurrent procedures share a situation, and evaluating its CIB is most of the cost of a move. */
const states = new WeakMap<Situation, ClusterState>();

export function advance(
  situation: Situation,
  { kinds, self, runId, report, forecast, lasted }: Local,
): Next | undefined {
  const { cib, present } = situation;
  const procedure = procedureOfRun(cib.status, runId);
  const progress = procedure && progressOf(procedure);
  if (procedure === undefined || progress === undefined) return undefined;
  const { node, deadline = Infinity, failure, data } = procedure;
  const { awaited, ...resumed } = progress;
  const { position, round = 0, rollback, isCancelled, hasEnded, memory = {}, warnings = [] } = progress;
  // The deadline changes when an operator retries a failed action.
  const key = [runId, position, rollback?.undone, round, deadline].join(' ');
  const state = states.getOrInsertComputed(situation, () => stateOf(cib, present));
  const isInCharge = node === self || successorOf(node, state) === self;
  if (hasEnded === true) {
    if (!isInCharge || present.now <= deadline * 1000) return undefined;
    // A command that had read the result would have released the turn.
    return { key, cib: withoutRun(withUnreportedOutcome(cib, runId), runId) };
  }
  const steps = kinds.stepsOf(procedure.kind, inputOf(procedure), procedure.holder);
  const action = steps && actionAt(steps, progress);
  if (steps === undefined || action === undefined) return undefined;

  const ban = banOf(steps);
  const isBanHarmful = ban !== undefined && !canRunServices(ban.node, state);
  const isVerdict = steps[position]?.isVerdict === true;
  const mayRollBack = rollback === undefined && data?.['remains'] === undefined && !isVerdict;
  const moveTo = (next: Progress, base = cib, text?: string): Next => {
    invariant(next.position >= position, 'a finished step is not repeated');
    if (rollback === undefined)
      invariant(next.rollback === undefined || mayRollBack || isVerdict, 'no rollback follows the point of no return');
    else
      invariant(
        next.position === position && (next.rollback?.undone ?? -1) >= rollback.undone,
        'a rollback only proceeds',
      );
    const liftsBan = ban !== undefined && (isBanHarmful || actionAt(steps, next) === undefined);
    const edited = liftsBan && hasBan(base, ban) ? lifting(ban.id)(base) : base;
    const moved = entered(procedure, steps, next, present.now, text);
    const [stored, after] = [withProcedure(edited, moved), progressOf(moved)];
    if (after?.hasEnded !== true) return { key, cib: stored };
    // The edited configuration has not been validated yet, and no longer has the secrets of a removed service.
    const { outcomes = [] } = withOutcome(cib, moved, endingOf(after, present.now)).status;
    return { key, cib: withOutcomes(stored, outcomes) };
  };

  // This applies to a failed procedure too. The action gets a new timeout, because the service starts again.
  if (isInCharge && isBanHarmful && hasBan(cib, ban)) return moveTo({ ...progress, round: round + 1 });
  if (failure !== undefined) return undefined;
  if ((action.node ?? node) !== self) {
    // A procedure that waits for an offline node names it, for the status and for `cluster cancel`.
    const responsible = action.node !== undefined && !isOnline(action.node, state) ? action.node : self;
    if (!isInCharge || responsible === node) return undefined;
    return { key, cib: withProcedure(cib, { ...procedure, node: responsible }) };
  }

  const isOverdue = present.now > deadline * 1000 - marginMs;
  const fail = (why: Failure): Next =>
    mayRollBack || isVerdict
      ? moveTo({ ...resumed, round: 0, warnings: [], rollback: { ...why, undone: 0 } })
      : { key, cib: failProcedure(cib, procedure, why.cause) };
  const commit = (made: Commit<object>): Next => {
    invariant(
      procedureOfRun((made.cib ?? cib).status, runId) !== undefined,
      'an action edits the CIB of its own procedure',
    );
    const denial = made.cib && denialOf(procedure, cib, made.cib);
    if (denial !== undefined) return fail(denial);
    const exposed = made.cib && rollback === undefined ? exposedRuns(procedure, cib, made.cib) : [];
    if (made.cib !== undefined && exposed.length > 0) {
      const asked = [key, ...exposed.map(({ id }) => id)].join(' ');
      const interrupted = forecast?.key === asked ? forecast.reply?.interrupted : undefined;
      if (interrupted === undefined && isOverdue)
        return fail({ cause: 'cannot predict the effect on the jobs that are running', code: 'timedOut' });
      if (interrupted === undefined) return { key: asked, request: { type: 'forecast', change: diff(cib, made.cib) } };
      const run = exposed.find(({ id }) => interrupted.includes(id));
      if (run !== undefined) {
        const waiting = { ...progress, awaited: { resource: run.job.resource, run: run.id } };
        return moveTo(waiting, cib, `waiting for ${describeCurrentRun(run)}`);
      }
    }
    const kept = {
      ...progress,
      memory: { ...memory, ...made.memory },
      warnings: [...warnings, ...(made.warnings ?? [])],
    };
    if (!made.isDone) return moveTo({ ...kept, round: round + 1 }, made.cib, made.text);
    const next =
      rollback === undefined ? { position: position + 1 } : { rollback: { ...rollback, undone: rollback.undone + 1 } };
    return moveTo({ ...kept, ...next, round: 0 }, made.cib);
  };

  if (isCancelled === true && mayRollBack) return fail(cancelled);
  if (procedure.step === startingStep) return moveTo(progress);
  if (awaited !== undefined) {
    const run = currentRuns(cib).find(({ id }) => id === awaited.run);
    // After the point of no return, a failure would leave the service half changed, so the wait begins again.
    if (run === undefined || (isOverdue && !mayRollBack)) return moveTo(resumed);
    if (!isOverdue) return undefined;
    return fail({ cause: `${describeCurrentRun(run)} has not ended; to interrupt it, use --force`, code: 'timedOut' });
  }
  const result = report?.key === key ? report : undefined;
  if (result?.problem !== undefined) return fail({ cause: result.problem, ...defined({ code: result.code }) });
  // Tasks and requests run as root, and no ACL can allow them.
  const unlessDenied = (next: Next): Next => {
    const denial = denialOf(procedure, cib);
    return denial === undefined ? next : fail(denial);
  };
  if ('task' in action) {
    if (result === undefined) return unlessDenied({ key, task: action.task });
    const { output } = result;
    return commit({
      ...done,
      ...defined({ memory: output === undefined ? undefined : action.memoryOf?.(JSON.parse(output)) }),
    });
  }

  const decision = decide(action, {
    ...situation,
    state,
    procedure,
    memory,
    reply: result?.reply,
    lasted: (condition) => lasted(`${key} ${condition}`),
    isOverdue,
  });
  if (decision !== undefined && 'cause' in decision) return fail(decision);
  if (decision !== undefined && 'isDone' in decision) return commit(decision);
  // A rollback waits for as long as it takes, because its next action relies on this one.
  if (isOverdue && rollback === undefined)
    return fail({ cause: `timed out while ${procedure.step}`, code: 'timedOut' });
  return decision && unlessDenied({ key, ...decision });
}

/** The runs that an edit might interrupt. A run that has itself started the procedure is waiting for it, and does not count. */
function exposedRuns(procedure: Procedure, cib: Cib, after: Cib): readonly CurrentRun[] {
  if (isForced(procedure) || after.configuration === cib.configuration) return [];
  const keys = scopeOf(procedure)?.keys;
  return currentRuns(cib).filter(
    ({ job: { resource } }) =>
      resource !== procedure.data?.['caller'] && keys?.includes(resourceKey(resource)) !== false,
  );
}

/** Why the procedure's user may not make an edit or, without `after`, act on the machines. The current ACLs apply. */
function denialOf(procedure: Procedure, cib: Cib, after?: Cib): Failure | undefined {
  const user = restrictedUserOf(procedure);
  if (user === undefined || !isAclEnabled(cib.configuration)) return undefined;
  const what = `continue with ${procedure.step}, which requires "write cib"`;
  const refusal = checkAccess(cib, user, after ? { type: 'change', after } : { type: 'all', right: 'write', what });
  return refusal && { cause: refusalText(user, refusal), code: 'permission' };
}

function endingOf({ rollback, isCancelled, hasStopped }: Progress, now: number): Ending {
  if (rollback === undefined) return { result: 'succeeded', now };
  if (rollback.cause === cancelled.cause && isCancelled === true) return { result: 'cancelled', now };
  const { cause, reasonCode, node: failedOn } = rollback;
  return { result: hasStopped === true ? 'failed' : 'rolledBack', now, cause, ...defined({ reasonCode, failedOn }) };
}

function decide(action: Exclude<Action, { readonly task: Task }>, round: Round<object>): Decision<object> {
  if ('until' in action) {
    const verdict = action.until(round, round.procedure);
    if (typeof verdict === 'string') return { cause: verdict };
    return verdict ? done : undefined;
  }
  try {
    return 'edit' in action ? { ...done, cib: action.edit(round.cib) } : action.decide(round);
  } catch (error) {
    // A bug must end the procedure too, or it would keep the turn.
    return { cause: (error as Error).message, ...(error instanceof SystoleError && { code: error.code }) };
  }
}

function banOf(steps: readonly Step[]): Ban | undefined {
  const [step, ...others] = steps.filter(({ ban }) => ban !== undefined);
  invariant(
    others.length === 0 && (step === undefined || 'edit' in step),
    'a procedure adds at most one ban, in an edit',
  );
  return step?.ban;
}

const hasBan = ({ configuration }: Cib, ban: Ban): boolean => configuration.constraints.some(({ id }) => id === ban.id);

const isOnline = (node: string, { nodeByName }: ClusterState): boolean => nodeByName.get(node)?.isOnline === true;

const canRunServices = (node: string, state: ClusterState): boolean =>
  isOnline(node, state) && state.nodeByName.get(node)?.isStandby !== true;

/** The member that continues the work of a node which is offline. */
function successorOf(node: string, state: ClusterState): string | undefined {
  if (isOnline(node, state)) return undefined;
  const members = state.nodes.filter((one) => one.kind === 'member' && one.isOnline);
  return members.map(({ name }) => name).toSorted()[0];
}

export function actionAt(steps: readonly Step[], { position, rollback }: Progress): Action | undefined {
  if (rollback === undefined) return steps[position];
  if (steps[position]?.isVerdict === true) return undefined;
  // An edit that was not committed has changed nothing.
  const begun = steps.filter((step, index) => index < position || (index === position && !('edit' in step)));
  const explain = rollback.node === undefined ? undefined : steps[position]?.explain;
  return [explain ?? [], ...begun.toReversed().map(({ undo = [] }) => undo)].flat()[rollback.undone];
}

function entered(
  procedure: Procedure,
  steps: readonly Step[],
  progress: Progress,
  now: number,
  text: string | undefined,
): Procedure {
  const action = actionAt(steps, progress);
  const after = (ms: number): number => Math.ceil((now + ms) / 1000);
  const isForward = progress.rollback === undefined;
  const isUndone =
    !isForward &&
    steps[progress.position]?.isVerdict !== true &&
    steps.some(({ undo, isIrreversible }) => undo !== undefined && !isIrreversible);
  if (action === undefined) {
    const unsuccessful = isUndone ? 'rolled back' : 'failed';
    const ended = { ...procedure, step: isForward ? 'finished' : unsuccessful, deadline: after(endedMs) };
    const data = { remains: undefined, input: undefined, ban: undefined };
    return withProgress(withData(ended, data), {
      ...progress,
      hasEnded: true,
      ...(!isForward && !isUndone && { hasStopped: true }),
    });
  }
  const step = `${isUndone ? 'rolling back: ' : ''}${text ?? action.text}`;
  const remains = (isForward ? steps[progress.position]?.remains : undefined) ?? procedure.data?.['remains'];
  const deadline = after(
    (progress.awaited === undefined ? (action.timeoutMs ?? defaultTimeoutMs) : runWaitMs) + marginMs,
  );
  return withProgress(withData({ ...procedure, step, deadline }, { remains, ban: banOf(steps)?.id }), progress);
}
