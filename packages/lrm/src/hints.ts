/**
 * Hints: kernel notifications that part of a resource has disappeared. A hint only brings the next monitor forward, and
 * the monitor decides. A false hint therefore costs one agent run, and a lost hint costs at most one interval.
 *
 * - If no monitor is active (the resource is starting, stopping or in maintenance), the hint is dropped.
 * - If an operation is in progress, a monitor follows it, because it may have checked too early.
 * - If the rate limit applies (`hint-history.ts`), the hint waits, unless the regular monitor runs first.
 */
import type { AgentResult } from '@systole/kernel';
import type { Execute, Hint } from './contract.ts';
import { hintWaitMs, noteFalse, noteFollowed, noteTrue } from './hint-history.ts';
import type { LrmContext } from './lrm-context.ts';
import { hasSucceeded } from './record.ts';
import { type Current, hintTimer, type ResourceState } from './resource.ts';

/** The monitor with the shortest interval, which is usually the cheapest check. */
function quickestMonitor({ recurring }: ResourceState): Execute | undefined {
  const monitors = [...recurring.values()].map(({ request }) => request).filter(isRecurringMonitor);
  return monitors.toSorted((a, b) => a.intervalMs - b.intervalMs)[0];
}

const isRecurringMonitor = ({ operation, intervalMs }: Execute): boolean => operation === 'monitor' && intervalMs > 0;

export class Hints {
  readonly #context: LrmContext;
  /** Queues a run of a recurring operation, unless one is already queued or running. */
  readonly #runAgain: (state: ResourceState, request: Execute) => void;

  constructor(context: LrmContext, runAgain: (state: ResourceState, request: Execute) => void) {
    this.#context = context;
    this.#runAgain = runAgain;
  }

  take({ resource, what, isUrgent, isCause }: Hint): void {
    const state = this.#context.resources.get(resource);
    if (state === undefined) return;
    if (isCause === true) {
      state.killReason = what;
      return;
    }
    if (isUrgent === true) {
      state.hint = undefined;
      state.hints = noteTrue(state.hints);
    }
    state.hint ??= { what, at: this.#context.now };
    this.follow(state);
  }

  /** Triggers a monitor for the pending hint, if there is one and the rate limit allows it. */
  follow(state: ResourceState): void {
    if (state.hint === undefined) return;
    const monitor = quickestMonitor(state);
    if (monitor === undefined) {
      state.hint = undefined;
      return;
    }
    const waitMs = hintWaitMs(state.hints, this.#context.now);
    if (waitMs > 0) this.#context.emit({ type: 'startTimer', id: hintTimer(state), delayMs: waitMs });
    else this.#runAgain(state, monitor);
  }

  /** Called when an operation starts. Any recurring monitor consumes the pending hint, whatever triggered it. */
  takenBy(state: ResourceState, request: Execute): Pick<Current, 'hint'> {
    const { hint } = state;
    if (hint === undefined || !isRecurringMonitor(request)) return {};
    state.hint = undefined;
    state.hints = noteFollowed(state.hints, this.#context.now);
    this.#context.emit({ type: 'stopTimer', id: hintTimer(state) });
    return { hint };
  }

  /** Updates the hint history from a monitor's result. If the monitor failed, adds the hint to its exit reason. */
  judge(state: ResourceState, { request, hint: own, begunAt }: Current, result: AgentResult): AgentResult {
    if (!isRecurringMonitor(request)) return result;
    if (hasSucceeded(result, request.expectedExitCode)) {
      // A successful monitor that gives a reason has found the problem and dealt with it, such as a deleted address.
      if (own !== undefined)
        state.hints = (result.exitReason ?? '') === '' ? noteFalse(state.hints) : noteTrue(state.hints);
      return result;
    }
    const hint = own ?? state.hint; // the hint may have arrived while the agent was running
    state.hint = undefined;
    if (state.killReason !== undefined) return { ...result, exitReason: state.killReason };
    if (hint === undefined) return result;
    state.hints = noteTrue(state.hints);
    const waitedMs = (begunAt ?? this.#context.now) - hint.at;
    const noticed = `${hint.what}${waitedMs < 1000 ? '' : ` ${Math.round(waitedMs / 1000)} s earlier`}`;
    const { exitReason } = result;
    return { ...result, exitReason: exitReason ? `${exitReason}; ${noticed}` : noticed };
  }
}
