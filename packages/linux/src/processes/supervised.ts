/** Enforces the timeout of one running agent, and decides when its run has ended. */
import type { KillProcess, ProcessEnded, StartProcess } from '@systole/kernel';
import { Alarm } from '../system/clock.ts';
import { RunningTimeout } from '../system/running-timeout.ts';
import { type KilledProcess, processesOf, sendSignal, watchExit } from './killed-processes.ts';
import type { ProgramEnd } from './launch.ts';

type Outcome = ProcessEnded['outcome'];

/** Either `over` is called, or `stuck` and possibly `gone` later. */
interface Reports {
  readonly over: (outcome: Outcome) => void;
  readonly stuck: (outcome: Outcome, processes: readonly KilledProcess[]) => void;
  readonly gone: () => void;
}

export class Supervised {
  readonly pid: number;
  readonly #sparesChildren: boolean;
  readonly #killsChildren: boolean;
  readonly #reports: Reports;
  readonly #deadline: RunningTimeout;
  readonly #killTimer: Alarm;
  #state: 'running' | 'killed' | 'over' = 'running';
  #hasTimedOut = false;
  #end: ProgramEnd | undefined;
  /** The agent's processes as listed just before SIGTERM. */
  #processes: readonly KilledProcess[] = [];

  constructor(pid: number, request: StartProcess, reports: Reports) {
    const { timeoutMs, killAfterMs, sparesChildren = false, killsChildren = false } = request;
    this.pid = pid;
    this.#sparesChildren = sparesChildren;
    this.#killsChildren = killsChildren;
    this.#reports = reports;
    this.#killTimer = new Alarm(() => this.#kill(sparesChildren));
    this.#deadline = new RunningTimeout(() => {
      this.#hasTimedOut = true;
      this.#processes = processesOf(pid, { sparesChildren });
      sendSignal(sparesChildren ? pid : -pid, 'SIGTERM');
      this.#killTimer.set(killAfterMs);
    });
    this.#deadline.set(timeoutMs);
  }

  kill(signal: KillProcess['signal']): void {
    if (signal === 'SIGKILL') this.#kill(false);
    else if (this.#state === 'running') sendSignal(-this.pid, signal);
  }

  /** Ends the run as its timeout would. */
  expire(): void {
    if (this.#state === 'running' && !this.#hasTimedOut) this.#deadline.set(0);
  }

  exited(end: ProgramEnd): void {
    this.#end = end;
    // Other members of the group may have ignored SIGTERM. They must not outlive the operation.
    if (this.#hasTimedOut) this.#kill(this.#sparesChildren);
    else if (this.#state === 'running') {
      this.#state = 'over';
      this.#deadline.clear();
      if (this.#killsChildren) sendSignal(-this.pid, 'SIGKILL');
      this.#reports.over(end);
    }
  }

  #kill(sparesChildren: boolean): void {
    if (this.#state !== 'running') return;
    this.#state = 'killed';
    this.#deadline.clear();
    this.#killTimer.clear();
    const processes = [...this.#processes, ...processesOf(this.pid, { sparesChildren })];
    sendSignal(sparesChildren ? this.pid : -this.pid, 'SIGKILL');
    let isStuck = false;
    watchExit(processes, {
      stuck: (left) => {
        isStuck = true;
        this.#reports.stuck(this.#outcome, left);
      },
      // Report asynchronously, never from within the caller's step.
      gone: () => queueMicrotask(() => (isStuck ? this.#reports.gone() : this.#reports.over(this.#outcome))),
    });
  }

  get #outcome(): Outcome {
    return this.#hasTimedOut ? { type: 'timedOut' } : (this.#end ?? { type: 'signalled', signal: 'SIGKILL' });
  }
}
