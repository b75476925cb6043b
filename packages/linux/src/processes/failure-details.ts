/** Runs the `onFailure` program of a failed process, and adds what it prints to that process's output. */
import type { ProcessEnded, StartProcess } from '@systole/kernel';

/** Recovery waits for the details, so they are dropped if they take longer than this. */
const timeoutMs = 500;

interface Runner {
  start(effect: StartProcess): void;
}

export class FailureDetails {
  readonly #runner: Runner;
  readonly #waiting = new Map<string, (details: string) => void>();

  /** `createRunner` receives the callback for the results of the programs that this class starts. */
  constructor(createRunner: (ended: (result: ProcessEnded) => void) => Runner) {
    this.#runner = createRunner(({ id, stdout }) => this.#waiting.get(id)?.(stdout));
  }

  /** Calls `report` exactly once, within the timeout, even if the program hangs and cannot be killed. */
  add(
    failed: ProcessEnded,
    { onFailure: argv = [], outputLimitBytes }: StartProcess,
    report: (result: ProcessEnded) => void,
  ): void {
    const { id } = failed;
    const finish = (details: string): void => {
      clearTimeout(timer);
      this.#waiting.delete(id);
      // Readers of the result use standard output only if standard error is empty.
      const stream = failed.stderr.trim() === '' ? 'stdout' : 'stderr';
      report(details === '' ? failed : { ...failed, [stream]: `${failed[stream]}\n${details}` });
    };
    const timer = setTimeout(() => finish(''), timeoutMs);
    this.#waiting.set(id, finish);
    this.#runner.start({
      type: 'startProcess',
      id,
      argv,
      environment: {},
      stdin: '',
      timeoutMs,
      killAfterMs: timeoutMs,
      outputLimitBytes,
    });
  }
}
