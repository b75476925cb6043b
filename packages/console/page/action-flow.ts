/**
 * The state machine of one action: it is planned, previewed, applied exactly as previewed, and followed until the node reports its outcome.
 * All descriptions come from the node; this file only tracks progress.
 */
import type { Draft, ResourceRow } from '@systole/api';
import {
  type ActionOutcome,
  type ActionProgress,
  type ConsoleDraft,
  type ConsoleStatus,
  consoleRoutes,
  type Done,
  type DoRequest,
  type OptionField,
  type OutcomeRequest,
  type Plan,
  type PlanStep,
} from '@systole/api/console';
import { ApiError } from './api.ts';
import { baseName } from './model/states.ts';

/** The action behind a button. */
export interface Proposal {
  readonly label: string;
  readonly draft: ConsoleDraft;
  readonly isDestructive?: boolean;
  /** The fields of its form, by whose labels a refusal names the options. */
  readonly options?: readonly OptionField[];
  readonly onRefused?: (error: ApiError) => void;
  readonly onFulfilled?: () => void;
}

/** An action that has been sent, as another node needs it to find its outcome. It contains no secrets. */
export interface SentAction extends OutcomeRequest {
  readonly label: string;
}

export type Stage =
  | { readonly at: 'planning' }
  /** The node could not plan the action. */
  | { readonly at: 'refused'; readonly problem: string; readonly isForceable?: boolean }
  | { readonly at: 'preview'; readonly plan: Plan; readonly notice?: string }
  /** The user must sign in again. Afterwards the plan is applied or, without one, requested again. */
  | { readonly at: 'signIn'; readonly plan?: Plan; readonly problem: string }
  /** `isLost`: no response arrived. The request is retried until one does; the node never applies it twice, or late. */
  | { readonly at: 'submitted'; readonly sent: SentAction; readonly isLost: boolean }
  | {
      readonly at: 'working';
      readonly sent: SentAction;
      readonly steps: readonly PlanStep[];
      readonly waitsFor?: string;
    }
  | {
      readonly at: 'finished';
      readonly steps: readonly PlanStep[];
      /** The node decides it, as it does for the shell. */
      readonly outcome: ActionOutcome;
      /** Absent if the action was applied on another page. */
      readonly tookMs?: number;
      readonly undo?: Draft;
    };

/** The node and the clock; tests replace them. */
export interface Environment {
  readonly post: <T>(path: string, body: object) => Promise<T>;
  readonly status: () => ConsoleStatus | undefined;
  readonly now: () => number;
  /** Waits before a retry. */
  readonly pause: () => Promise<unknown>;
}

export class ActionFlow {
  readonly label: string;
  /** Undefined for an action that was sent to another node. */
  readonly proposal: Proposal | undefined;
  readonly #environment: Environment;
  readonly #notify: () => void;
  #stage: Stage = { at: 'planning' };
  /** Whether the cluster had quorum when the plan was made. */
  #isQuorate: boolean | undefined;
  #planArrivedAt = 0;
  #isDetached = false;
  #waiting: { readonly condition: (status: ConsoleStatus) => boolean; readonly resolve: () => void } | undefined;

  /** `notify` is called after each change of stage. */
  constructor(action: Proposal | SentAction, environment: Environment, notify: () => void) {
    this.label = action.label;
    this.#environment = environment;
    this.#notify = notify;
    this.proposal = 'shown' in action ? undefined : action;
    if ('shown' in action) {
      this.#stage = { at: 'working', sent: action, steps: [] };
      void this.#follow(action, []).then((outcome) => this.#enter({ at: 'finished', steps: [], outcome }));
    } else void this.plan();
  }

  get stage(): Stage {
    return this.#stage;
  }

  /** The previous plan remains visible until the new one arrives. */
  async plan(): Promise<void> {
    const { proposal } = this;
    if (proposal === undefined) return;
    const isQuorate = this.#environment.status()?.quorate;
    let next: Stage;
    try {
      next = { at: 'preview', plan: await this.#environment.post<Plan>(consoleRoutes.plan, proposal.draft) };
    } catch (cause) {
      const error = asApiError(cause);
      next = {
        at: error.code === 'signIn' ? 'signIn' : 'refused',
        problem: error.message,
        ...(error.details['isForceable'] === true && { isForceable: true }),
      };
      proposal.onRefused?.(error);
    }
    if (this.#stage.at !== 'planning' && this.#stage.at !== 'preview') return;
    this.#isQuorate = isQuorate;
    this.#planArrivedAt = this.#environment.now();
    this.#enter(next);
    this.statusChanged();
  }

  /** Applies the previewed plan, and waits until the cluster has finished. */
  async apply(): Promise<void> {
    const { proposal } = this;
    if (proposal === undefined || (this.#stage.at !== 'preview' && this.#stage.at !== 'signIn')) return;
    const { plan } = this.#stage;
    if (plan === undefined) {
      this.#enter({ at: 'planning' });
      return await this.plan();
    }
    const { label, draft } = proposal;
    const { steps, shown } = plan;
    // The history identifies an edit, and its lines may contain secrets.
    const submitted = { label, shown, ...('act' in draft && { draft: withoutSecrets(draft) }) };
    const startedAt = this.#environment.now();
    const done = await this.#submit(proposal, plan, submitted);
    if (done === undefined) return;
    const outcome = await this.#follow(submitted, steps, done);
    await this.#until((present) => isAtLeast(present, outcome.version ?? done.version));
    const revert = done.before === undefined ? undefined : { revert: done.before + 1 };
    // A temporary change leaves something to undo only if it has had its effect.
    const undo = plan.isTemporary === true ? (outcome.isFulfilled ? plan.back : undefined) : revert;
    this.#enter({
      at: 'finished',
      steps,
      outcome: { ...outcome, ...(done.reason !== undefined && { answer: done.reason }) },
      tookMs: this.#environment.now() - startedAt,
      ...(undo === undefined || outcome.isRolledBack === true ? {} : { undo }),
    });
    if (outcome.isFulfilled && !this.#isDetached) proposal.onFulfilled?.();
  }

  /** The dialog has been closed. The user may be typing elsewhere by now, so the end of the action must not change the page. */
  detach(): void {
    this.#isDetached = true;
  }

  /** Must be called whenever the status changes. */
  statusChanged(): void {
    const status = this.#environment.status();
    if (status === undefined) return;
    if (this.#waiting?.condition(status) === true) this.#waiting.resolve();
    // Gaining or losing quorum changes whether the action is allowed.
    if (this.#stage.at === 'preview' && this.#isQuorate !== status.quorate) {
      this.#isQuorate = status.quorate;
      void this.plan();
    }
  }

  #enter(stage: Stage): void {
    this.#stage = stage;
    this.#notify();
  }

  /** Shows the progress of an action until its outcome is known. */
  async #follow(submitted: SentAction, steps: readonly PlanStep[], first?: ActionProgress): Promise<ActionOutcome> {
    let sent = submitted;
    const show = ({ runId, waitsFor }: ActionProgress): void => {
      if (runId !== undefined) sent = { ...sent, runId };
      this.#enter({ at: 'working', sent, steps, ...(waitsFor !== undefined && { waitsFor }) });
    };
    if (first !== undefined) show(first);
    for (;;) {
      const { label: _label, ...request } = sent;
      try {
        const answer = await this.#environment.post<ActionOutcome | ActionProgress>(consoleRoutes.outcome, request);
        if ('isFulfilled' in answer) return answer;
        show(answer);
      } catch (cause) {
        const { code, message } = asApiError(cause);
        if (!outcomeUnknown.has(code))
          return { isFulfilled: false, isUnknown: true, text: message, unmet: [], warnings: [] };
        await this.#environment.pause();
      }
    }
  }

  /** Returns undefined if the action was not applied; the stage then has the reason. */
  async #submit({ draft, onRefused }: Proposal, plan: Plan, sent: SentAction): Promise<Done | undefined> {
    const reviewedMs = this.#environment.now() - this.#planArrivedAt;
    for (let isLost = false; ; isLost = true) {
      this.#enter({ at: 'submitted', sent, isLost });
      const request: DoRequest = { draft, shown: plan.shown, reviewedMs, ...(isLost ? { again: true } : {}) };
      try {
        return await this.#environment.post<Done>(consoleRoutes.do, request);
      } catch (cause) {
        const error = asApiError(cause);
        const { code, message, details } = error;
        // The node has restarted. It looks an edit up in the history, but any other action may have taken effect.
        if (isLost && code === 'conflict' && 'act' in draft) return {};
        // Without quorum, the node cannot tell whether the first request has taken effect.
        if (isLost && code === 'noQuorum') return {};
        if (!outcomeUnknown.has(code)) {
          const next = (details['plan'] as Plan | undefined) ?? plan;
          if (next !== plan) this.#planArrivedAt = this.#environment.now();
          this.#enter(
            code === 'signIn'
              ? { at: 'signIn', plan, problem: message }
              : { at: 'preview', plan: next, notice: message },
          );
          onRefused?.(error);
          return undefined;
        }
      }
      await this.#environment.pause();
    }
  }

  async #until(condition: (status: ConsoleStatus) => boolean): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#waiting = { condition, resolve };
      this.statusChanged();
    });
    this.#waiting = undefined;
  }
}

function withoutSecrets(draft: ConsoleDraft): ConsoleDraft {
  if ('definition' in draft) return { ...draft, definition: {} };
  return 'release' in draft ? { act: draft.act, service: draft.service } : draft;
}

const asApiError = (error: unknown): ApiError =>
  error instanceof ApiError ? error : new ApiError('failed', String(error));

/** Error codes after which the outcome of a request is unknown. */
const outcomeUnknown: ReadonlySet<string> = new Set(['unreachable', 'unavailable', 'timedOut']);

/** Whether the status is at least as new as `version`, such as `0.41.2`. */
function isAtLeast({ cibVersion }: ConsoleStatus, version = ''): boolean {
  const [present, wanted] = [cibVersion, version].map((text) => text.split('.').map(Number)) as [number[], number[]];
  const at = wanted.findIndex((number, place) => number !== present[place]);
  return at === -1 || (present[at] ?? 0) >= (wanted[at] ?? 0);
}

const nodesOf = (rows: readonly ResourceRow[], resource: string | undefined): readonly string[] =>
  rows.filter(({ rsc }) => baseName(rsc) === resource).flatMap(({ nodes }) => nodes);

const isOnSource = ({ resource, from }: PlanStep, rows: readonly ResourceRow[]): boolean =>
  from !== undefined && nodesOf(rows, resource).includes(from);

export type StepProgress = 'pending' | 'running' | 'done';

/** Derives the progress of a step from the status. */
export function progressOf(step: PlanStep, { resources, transition }: ConsoleStatus): StepProgress {
  const { resource, from, to } = step;
  const rows = resources.filter(({ rsc }) => baseName(rsc) === resource);
  // The instances of a clone restart one at a time, each in its own step.
  const isOwn = (node: string | undefined): boolean => from === undefined || from !== to || node === from;
  if (transition.running?.some((action) => baseName(action.resource ?? '') === resource && isOwn(action.node)) === true)
    return 'running';
  if (rows.some(({ role, nodes }) => role.endsWith('ing') && isOwn(nodes[0]))) return 'running';
  // A restart cannot be recognized by its final state, so it counts as done only with the whole action.
  if (resource === undefined || from === to) return 'pending';
  const isThere = to === undefined || nodesOf(rows, resource).includes(to);
  return isThere && !isOnSource(step, rows) ? 'done' : 'pending';
}
