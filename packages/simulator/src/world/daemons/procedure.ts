/** Procedures: sequences of steps that wait for virtual time or for a daemon's answer, written as generators. */
import type { Answer } from '@systole/crm';
import type { NodeRequest } from '@systole/node';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { Machine } from '../machines/machine.ts';
import type { Daemons } from './daemons.ts';

/** Each yielded function starts a wait, and calls `resume` once when it is over. */
export type Procedure<Result = void> = Generator<(resume: () => void) => void, Result, void>;

/** How often a client notices that its daemon has gone. */
const CONNECTION_CHECK_MS = 200;

export function runProcedure(procedure: Procedure<unknown>): void {
  const step = procedure.next();
  if (step.done !== true) step.value(() => runProcedure(procedure));
}

/** Runs a process that pauses with its machine. */
export function runOn<Result>(
  machine: Machine,
  steps: Procedure<Result>,
  isOver: () => boolean,
  done: (result: Result) => void,
): void {
  if (isOver()) return;
  const step = steps.next();
  if (step.done === true) done(step.value);
  else step.value(() => machine.whenAwake(() => runOn(machine, steps, isOver, done)));
}

export function* sleep(events: EventQueue, ms: number): Procedure {
  yield (resume) => events.after(ms, resume);
}

/** Sends a request, and waits until it is answered or the daemon has exited. */
export function* ask(events: EventQueue, daemons: Daemons, machine: number, request: NodeRequest): Procedure<Answer> {
  const number = daemons.of(machine)?.number;
  let answer: Answer | undefined;
  yield (resume) => {
    const finish = (given: Answer): void => {
      if (answer !== undefined) return;
      answer = given;
      events.after(1, resume);
    };
    const check = (): void => {
      if (number === undefined || daemons.of(machine)?.number !== number) finish(disconnected);
      else if (answer === undefined) events.after(CONNECTION_CHECK_MS, check);
    };
    daemons.ask(machine, request, finish);
    check();
  };
  return answer ?? disconnected;
}

const disconnected: Answer = { ok: false, code: 'unavailable', message: 'the daemon is not running' };
