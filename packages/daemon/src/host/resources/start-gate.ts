/** Holds an agent's action until the node has been prepared for it. The wait counts against the action's timeout. */
import { epoch, exitCode, type KillProcess, type ProcessEnded, type StartProcess } from '@systole/kernel';

/** Undefined if the action need not wait. The promise has the reason why it must fail instead, and is never rejected. */
export type BeforeAction = (effect: StartProcess) => Promise<string | undefined> | undefined;

export class StartGate {
  readonly #before: BeforeAction;
  readonly #ended: (result: ProcessEnded) => void;
  /** Ends each action that is waiting, by process id. */
  readonly #held = new Map<string, (outcome: ProcessEnded['outcome']) => void>();

  constructor(before: BeforeAction, ended: (result: ProcessEnded) => void) {
    this.#before = before;
    this.#ended = ended;
  }

  pass(effect: StartProcess, start: (effect: StartProcess) => void): void {
    const waiting = this.#before(effect);
    if (waiting === undefined) return start(effect);
    const { id, environment, timeoutMs } = effect;
    const [startedAt, began] = [epoch(Date.now()), performance.now()];
    const elapsedMs = (): number => Math.round(performance.now() - began);
    const end = (outcome: ProcessEnded['outcome'], stderr = ''): void =>
      this.#ended({ type: 'processEnded', id, outcome, stdout: '', stderr, startedAt, durationMs: elapsedMs() });
    this.#held.set(id, end);
    void waiting.then((reason) => {
      if (!this.#held.delete(id)) return undefined;
      if (reason !== undefined) return end({ type: 'exited', code: exitCode.generic }, `ocf-exit-reason:${reason}\n`);
      const leftMs = Math.max(1, timeoutMs - elapsedMs());
      const timeout = 'OCF_RESKEY_CRM_meta_timeout' in environment && { OCF_RESKEY_CRM_meta_timeout: String(leftMs) };
      return start({ ...effect, timeoutMs: leftMs, environment: { ...environment, ...timeout } });
    });
  }

  /** Returns whether the action was still waiting. */
  kill({ id, signal }: KillProcess): boolean {
    const end = this.#held.get(id);
    this.#held.delete(id);
    end?.({ type: 'signalled', signal });
    return end !== undefined;
  }
}
