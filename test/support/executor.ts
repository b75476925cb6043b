/** The local resource manager with the daemon's real process runner and real time, for tests with real agents. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { epoch, type Instant, instant } from '@systole/kernel';
import { LocalResourceManager, type LrmEffect, type LrmInput } from '@systole/lrm';
import { type AgentPlaces, standardPlaces } from '@systole/ra';
import { ProcessRunner } from '../../packages/linux/src/processes/process-runner.ts';
import { root } from './repository.ts';

export const ownPlaces = (): AgentPlaces =>
  standardPlaces({ ra: join(root, 'packages/ra'), stonith: join(root, 'packages/stonith') });

export class Executor {
  readonly lrm: LocalResourceManager;
  readonly #runner: ProcessRunner;
  readonly #timers = new Map<string, NodeJS.Timeout>();
  readonly #listeners = new Set<(effect: LrmEffect) => void>();
  readonly #answerDevice: (device: string) => Promise<boolean>;

  /** `answerDevice` replaces the fencer, and reports whether a device works. */
  constructor(
    places: AgentPlaces,
    answerDevice: (device: string) => Promise<boolean> = () => Promise.resolve(false),
    node = 'local',
  ) {
    this.#answerDevice = answerDevice;
    this.#runner = new ProcessRunner((ended) => this.give(ended));
    this.lrm = new LocalResourceManager({
      node,
      nodeId: '1',
      places,
      probesAtOnce: 4,
      firstExisting: (paths) => paths.find((path) => existsSync(path)),
      wallClock: () => epoch(Date.now()),
    });
  }

  give(input: LrmInput): void {
    const now: Instant = instant(Math.round(performance.now()));
    for (const effect of this.lrm.step(input, now)) {
      this.#carryOut(effect);
      for (const listener of this.#listeners) listener(effect);
    }
  }

  #carryOut(effect: LrmEffect): void {
    switch (effect.type) {
      case 'startProcess':
        this.#runner.start(effect);
        break;
      case 'killProcess':
        this.#runner.kill(effect);
        break;
      case 'startTimer':
        clearTimeout(this.#timers.get(effect.id));
        this.#timers.set(
          effect.id,
          setTimeout(() => {
            this.#timers.delete(effect.id);
            this.give({ type: 'timerExpired', id: effect.id });
          }, effect.delayMs),
        );
        break;
      case 'stopTimer':
        clearTimeout(this.#timers.get(effect.id));
        this.#timers.delete(effect.id);
        break;
      case 'askDevice': {
        const { requestId, device } = effect;
        void this.#answerDevice(device).then((isOk) => {
          this.give({ type: 'deviceAnswered', requestId, isOk, reason: isOk ? '' : 'it does not answer' });
        });
        break;
      }
      default:
        break;
    }
  }

  /** Calls `listener` for every later effect, and returns a function that unsubscribes it. */
  listen(listener: (effect: LrmEffect) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  pidOf(processId: string): number | undefined {
    return this.#runner.pidOf(processId);
  }

  /** Cancels all timers. Running processes are left to exit. */
  close(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer);
    this.#timers.clear();
    this.give({ type: 'cancelAll' });
    for (const timer of this.#timers.values()) clearTimeout(timer);
  }
}
