/** What executing a command needs from the program that runs it: the shell, the daemon for the API and the console, or the simulator. */
import type { Snapshot } from '@systole/diagnostics/outcome/verdict';
import type { Calls } from '@systole/procedures/host';
import type { ServicePlan } from '../planning/plan.ts';
import type { RouteCall } from '../planning/planner.ts';

/** In addition to `ProcedureHost`. */
export interface CommandHost {
  readonly request: (...args: RouteCall['args']) => unknown;
  /** Prints a step, also without a terminal, because these commands take a while. */
  readonly announce: (text: string) => void;
  /** Reports why the command has to wait for its turn. */
  readonly waiting: (reason: string) => void;
  /** The work of the plan has begun, and continues without the command. A procedure has a `runId`. */
  readonly started: (plan: ServicePlan, runId?: string) => void;
  /** Asks the author, and returns one of the words. The first is the default. */
  readonly choose: (question: string, words: readonly string[]) => string;
  /** While this is on, Ctrl-C does not end the program, but makes the next `sleep` fail. */
  readonly deferInterrupts: (isOn: boolean) => void;
  /**
   * Waits for what depends on these resources. A procedure verifies only its own service.
   *
   * @throws SystoleError `failed` if a program was killed, or another service has stopped.
   */
  readonly needFulfilled: (touched: readonly string[], before: Snapshot) => void;
}

export interface Call {
  readonly name: keyof Calls | keyof CommandHost;
  readonly args: readonly unknown[];
}

export type Execution<Result = void> = Generator<Call, Result, unknown>;

export function* host<Name extends keyof CommandHost>(
  name: Name,
  ...args: Parameters<CommandHost[Name]>
): Execution<ReturnType<CommandHost[Name]>> {
  return (yield { name, args }) as ReturnType<CommandHost[Name]>;
}

export function* forward(call: Call): Execution<unknown> {
  return yield call;
}

/** Runs `steps`, and has `answer` execute each of their calls. */
export function* intercepted<Result>(
  steps: Execution<Result>,
  answer: (call: Call) => Execution<unknown>,
): Execution<Result> {
  for (let next = steps.next(); ;) {
    if (next.done === true) return next.value;
    let reply: unknown;
    try {
      reply = yield* answer(next.value);
    } catch (error) {
      next = steps.throw(error);
      continue;
    }
    next = steps.next(reply);
  }
}
