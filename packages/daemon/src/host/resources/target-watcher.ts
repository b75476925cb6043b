/** Watches the addresses and mounts named in resource parameters, and reports when one disappears. */
import type { WatchResource } from '@systole/lrm';
import type { KernelEvents } from '@systole/linux/native/kernel-events';
import { presentTargets, type WatchTarget, matchingTargets } from './watch-targets.ts';

/** Minimum interval between checks. A machine with many containers can produce floods of changes. */
const checkIntervalMinMs = 50;

export interface TargetWatcherParts {
  readonly events: KernelEvents | undefined;
  readonly onLoss: (resource: string, what: string) => void;
  /** Reports that something cannot be watched. */
  readonly problem: (text: string) => void;
}

export class TargetWatcher {
  readonly #parts: TargetWatcherParts;
  /** For each resource, its parameter values and the targets that were present at the last check. */
  readonly #resources = new Map<
    string,
    { readonly values: readonly string[]; readonly there: readonly WatchTarget[] }
  >();
  /** The kinds of target that some resource has used. Changes to other kinds are ignored. */
  readonly #kinds = new Set<WatchTarget['kind']>();
  #lastCheckAt = -Infinity;
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: TargetWatcherParts) {
    this.#parts = parts;
  }

  watch({ resource, values }: WatchResource): void {
    const there = matchingTargets(values, this.#present(new Set(['address', 'mount'])) ?? []);
    this.#resources.set(resource, { values, there });
    for (const { kind } of there) {
      if (this.#kinds.has(kind)) continue;
      this.#kinds.add(kind);
      this.#listen(kind);
    }
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  #listen(kind: WatchTarget['kind']): void {
    const { events, problem } = this.#parts;
    const changed = (): void => {
      const waitMs = checkIntervalMinMs - (performance.now() - this.#lastCheckAt);
      if (waitMs <= 0) this.check();
      else this.#timer ??= setTimeout(() => this.check(), waitMs).unref();
    };
    try {
      if (kind === 'address') events?.onNetworkChange(changed);
      else events?.onMountChange(changed);
    } catch (error) {
      problem(`a lost ${kind} will be noticed only by the next monitor: ${String(error)}`);
    }
  }

  /**
   * Returns undefined if the targets cannot be listed, for example with too many open files. Nothing is then reported
   * as lost.
   */
  #present(kinds: ReadonlySet<WatchTarget['kind']>): readonly WatchTarget[] | undefined {
    try {
      return presentTargets(kinds);
    } catch (error) {
      this.#parts.problem(`lost addresses and mounts will be noticed only by the next monitor: ${String(error)}`);
      return undefined;
    }
  }

  check(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#lastCheckAt = performance.now();
    if (this.#kinds.size === 0) return;
    const present = this.#present(this.#kinds);
    if (present === undefined) return;
    for (const [resource, { values, there }] of this.#resources) {
      const now = matchingTargets(values, present);
      this.#resources.set(resource, { values, there: now });
      const names = new Set(now.map(({ name }) => name));
      for (const { name, loss } of there) if (!names.has(name)) this.#parts.onLoss(resource, loss);
    }
  }
}
