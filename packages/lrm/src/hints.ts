/**
 * Hints: the kernel's word that something a resource consists of has ended or gone. A hint brings the next monitor forward,
 * and that alone decides. So a hint that is false costs a run of the agent, and one that is lost costs an interval.
 *
 * | a hint comes | then |
 * |---|---|
 * | while nothing monitors the resource: it is being started or stopped, or in maintenance | it is dropped |
 * | while an operation is under way | a monitor follows that, since it may have looked too early |
 * | after others (`hint-history.ts`) | it waits, and the regular monitor takes it if that comes first |
 */
import type { AgentResult } from '@systole/kernel';
import type { Execute, Hint } from './contract.ts';
import { hintWaitMs, noteFalse, noteFollowed, noteTrue } from './hint-history.ts';
import type { LrmContext } from './lrm-context.ts';
import { hasSucceeded } from './record.ts';
import { type Current, hintTimer, type ResourceState } from './resource.ts';

/** The monitor that recurs most often: the quick one, where others look deeper. */
function quickestMonitor({ recurring }: ResourceState): Execute | undefined {
  const monitors = [...recurring.values()].map(({ request }) => request).filter(isRecurringMonitor);
  return monitors.toSorted((a, b) => a.intervalMs - b.intervalMs)[0];
}

const isRecurringMonitor = ({ operation, intervalMs }: Execute): boolean => operation === 'monitor' && intervalMs > 0;

export class Hints {
  readonly #context: LrmContext;
  /** Queues a run of a recurring operation, unless one waits or is under way. */
  readonly #runAgain: (state: ResourceState, request: Execute) => void;

  constructor(context: LrmContext, runAgain: (state: ResourceState, request: Execute) => void) {
    this.#context = context;
    this.#runAgain = runAgain;
  }

  take({ resource, what, isUrgent }: Hint): void {
    const state = this.#context.resources.get(resource);
    if (state === undefined) return;
    if (isUrgent === true) {
      state.hint = undefined;
      state.hints = noteTrue(state.hints);
    }
    state.hint ??= { what, at: this.#context.now };
    this.follow(state);
  }

  /** Brings a monitor forward for the hint that waits, if there is one and it is time. */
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

  /** An operation begins: a monitor takes the hint that waits, whatever it began for. */
  takenBy(state: ResourceState, request: Execute): Pick<Current, 'hint'> {
    const { hint } = state;
    if (hint === undefined || !isRecurringMonitor(request)) return {};
    state.hint = undefined;
    state.hints = noteFollowed(state.hints, this.#context.now);
    this.#context.emit({ type: 'stopTimer', id: hintTimer(state) });
    return { hint };
  }

  /** What a monitor found: where it has failed, the result says what had been noticed before it. */
  judge(state: ResourceState, { request, hint: own, begunAt }: Current, result: AgentResult): AgentResult {
    if (!isRecurringMonitor(request)) return result;
    if (hasSucceeded(result, request.expectedExitCode)) {
      if (own !== undefined) state.hints = noteFalse(state.hints);
      return result;
    }
    const hint = own ?? state.hint; // it may have come while the agent was looking
    state.hint = undefined;
    if (hint === undefined) return result;
    state.hints = noteTrue(state.hints);
    const waitedMs = (begunAt ?? this.#context.now) - hint.at;
    const noticed = `${hint.what}${waitedMs < 0 ? '' : `, and this monitor began ${waitedMs} ms later`}`;
    const { exitReason } = result;
    return { ...result, exitReason: exitReason ? `${exitReason}; ${noticed}` : noticed };
  }
}
