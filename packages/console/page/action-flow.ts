/**
 * The state machine of one action: it is planned, previewed, applied exactly as previewed, and followed until the node reports its outcome.
 * All descriptions come from the node; this file only tracks progress.
 */
import type { Draft, ResourceRow, StatusFinding } from '@systole/api';
import {
  type ConsoleStatus,
  consoleRoutes,
  type DeployProgress,
  type Done,
  type DoRequest,
  type Plan,
  type PlanStep,
  type RequestOutcome,
} from '@systole/api/console';
import { ApiError } from './api.ts';
import { baseName } from './model/states.ts';

/** The action behind a button. */
export interface Proposal {
  readonly label: string;
  readonly draft: Draft;
  readonly isDestructive?: boolean;
}

export type Stage =
  | { readonly at: 'planning' }
  /** The node could not plan the action. */
  | { readonly at: 'refused'; readonly problem: string }
  | { readonly at: 'preview'; readonly plan: Plan; readonly notice?: string }
  /** The user must sign in again; the action is applied afterwards. */
  | { readonly at: 'signIn'; readonly plan: Plan; readonly problem: string }
  /** `isLost`: no response arrived. The request is retried until one does; the node never applies it twice. */
  | { readonly at: 'submitted'; readonly plan: Plan; readonly isLost: boolean }
  | { readonly at: 'working'; readonly plan: Plan }
  /** `progress` is the last that the status has shown. If it has not ended when the deploy is over, the result was missed. */
  | {
      readonly at: 'deploying' | 'deployed';
      readonly plan: Plan;
      readonly progress: DeployProgress | undefined;
      readonly tookMs: number;
    }
  | { readonly at: 'finished'; readonly plan: Plan; readonly outcome: Outcome };

export interface Outcome {
  readonly tookMs: number;
  /** Why the action was not fulfilled, or why that is unknown. The node decides it, as it does for the shell. */
  readonly problem?: string;
  /** Errors that were not present before the action, and a rolling restart that has paused. */
  readonly errors: readonly StatusFinding[];
  /** The response of a fence device that was tested. */
  readonly answer?: string;
  /** Why a temporary constraint or setting was not removed. */
  readonly keptReason?: string;
  readonly undo?: Draft;
}

/** The node and the clock; tests replace them. */
export interface Environment {
  readonly post: <T>(path: string, body: object) => Promise<T>;
  readonly status: () => ConsoleStatus | undefined;
  readonly now: () => number;
  /** Waits before a retry. */
  readonly pause: () => Promise<unknown>;
}

export class ActionFlow {
  readonly proposal: Proposal;
  readonly #environment: Environment;
  readonly #notify: () => void;
  #stage: Stage = { at: 'planning' };
  /** Whether the cluster had quorum when the plan was made. */
  #isQuorate: boolean | undefined;
  #waiting: { readonly condition: (status: ConsoleStatus) => boolean; readonly resolve: () => void } | undefined;

  /** `notify` is called after each change of stage. */
  constructor(proposal: Proposal, environment: Environment, notify: () => void) {
    this.proposal = proposal;
    this.#environment = environment;
    this.#notify = notify;
    void this.plan();
  }

  get stage(): Stage {
    return this.#stage;
  }

  /** The previous plan remains visible until the new one arrives. */
  async plan(): Promise<void> {
    const isQuorate = this.#environment.status()?.quorate;
    let next: Stage;
    try {
      next = { at: 'preview', plan: await this.#environment.post<Plan>(consoleRoutes.plan, this.proposal.draft) };
    } catch (error) {
      next = { at: 'refused', problem: (error as Error).message };
    }
    if (this.#stage.at !== 'planning' && this.#stage.at !== 'preview') return;
    this.#isQuorate = isQuorate;
    this.#enter(next);
    this.statusChanged();
  }

  /** Applies the previewed plan, and waits until the cluster has finished. */
  async apply(): Promise<void> {
    if (this.#stage.at !== 'preview' && this.#stage.at !== 'signIn') return;
    const { plan } = this.#stage;
    const { status, now } = this.#environment;
    const [before, startedAt] = [status(), now()];
    const done = await this.#submit(plan);
    if (done === undefined) return;
    if (done.runId !== undefined) return await this.#followDeploy(plan, done, startedAt);
    this.#enter({ at: 'working', plan });
    const { isFulfilled, text = '', isRolledBack, version } = await this.#outcome(plan);
    const after = await this.#until((present) => isAtLeast(present, version ?? done.version));
    const known = new Set(before?.troubles.map(({ text }) => text));
    const kept = after.troubles.find(({ code, text }) => code === 'move.leftover' && !known.has(text));
    const keptReason = kept && `${kept.text}, because it would not stay there otherwise.`;
    const back =
      plan.back ??
      (plan.isTemporary !== true && done.before !== undefined
        ? { undo: done.before, through: done.before + 1 }
        : undefined);
    this.#enter({
      at: 'finished',
      plan,
      outcome: {
        tookMs: now() - startedAt,
        errors: after.troubles.filter(
          ({ level, code, text }) => (level === 'error' || code === 'roll.paused') && !known.has(text),
        ),
        ...(isFulfilled ? {} : { problem: text }),
        ...(done.reason === undefined ? {} : { answer: done.reason }),
        ...(keptReason === undefined || plan.isTemporary !== true ? {} : { keptReason }),
        ...(back === undefined || isRolledBack === true ? {} : { undo: back }),
      },
    });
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

  async #outcome({ shown }: Plan): Promise<RequestOutcome> {
    for (;;) {
      try {
        const outcome = await this.#environment.post<RequestOutcome | object>(consoleRoutes.outcome, { shown });
        if ('isFulfilled' in outcome) return outcome;
      } catch (error) {
        if (!(error instanceof ApiError && outcomeUnknown.has(error.code)))
          return { isFulfilled: false, text: (error as Error).message, unmet: [], warnings: [] };
        await this.#environment.pause();
      }
    }
  }

  async #followDeploy(plan: Plan, { runId, version }: Done, startedAt: number): Promise<void> {
    let progress: DeployProgress | undefined;
    const report = (at: 'deploying' | 'deployed'): void =>
      this.#enter({ at, plan, progress, tookMs: this.#environment.now() - startedAt });
    await this.#until((status) => {
      const own = status.deploys?.find((one) => one.runId === runId);
      progress = own ?? progress;
      report('deploying');
      return own?.hasEnded ?? isAtLeast(status, version);
    });
    report('deployed');
  }

  /** Returns undefined if the action was not applied; the stage then has the reason. */
  async #submit(plan: Plan): Promise<Done | undefined> {
    for (let isLost = false; ; isLost = true) {
      this.#enter({ at: 'submitted', plan, isLost });
      const request: DoRequest = { draft: this.proposal.draft, shown: plan.shown, ...(isLost ? { again: true } : {}) };
      try {
        return await this.#environment.post<Done>(consoleRoutes.do, request);
      } catch (error) {
        const { code, message, details } = error instanceof ApiError ? error : new ApiError('failed', String(error));
        if (code === 'signIn') this.#enter({ at: 'signIn', plan, problem: message });
        // A change of the configuration is looked up in the history. Any other action leaves no such record.
        else if (isLost && code === 'conflict' && 'act' in this.proposal.draft) {
          const problem = 'the outcome is unknown, because the node restarted before it responded; check the status';
          this.#enter({ at: 'finished', plan, outcome: { tookMs: 0, errors: [], problem } });
        } else if (!outcomeUnknown.has(code))
          this.#enter({ at: 'preview', plan: (details['plan'] as Plan | undefined) ?? plan, notice: message });
        if (!outcomeUnknown.has(code)) return undefined;
      }
      await this.#environment.pause();
    }
  }

  async #until(condition: (status: ConsoleStatus) => boolean): Promise<ConsoleStatus> {
    await new Promise<void>((resolve) => {
      this.#waiting = { condition, resolve };
      this.statusChanged();
    });
    this.#waiting = undefined;
    return this.#environment.status() as ConsoleStatus;
  }
}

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

export type StepProgress = 'pending' | 'running' | 'done' | 'failed' | 'skipped';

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
