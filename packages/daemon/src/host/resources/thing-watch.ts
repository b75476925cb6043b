/** Watches the addresses and mounts named in resource parameters, and reports when one disappears. */
import type { WatchResource } from '@systole/lrm';
import type { KernelEvents } from '@systole/linux/native/kernel-events';
import { presentThings, type Thing, thingsNamed } from './things.ts';

/** Minimum interval between checks. A machine with many containers can produce floods of changes. */
const lookPauseMs = 50;

export interface ThingWatchParts {
  readonly events: KernelEvents | undefined;
  readonly tell: (resource: string, what: string) => void;
  /** Reports that something cannot be watched. */
  readonly problem: (text: string) => void;
}

export class ThingWatch {
  readonly #parts: ThingWatchParts;
  /** For each resource, its parameter values and the targets that were present at the last check. */
  readonly #resources = new Map<string, { readonly values: readonly string[]; readonly there: readonly Thing[] }>();
  /** The kinds of target that some resource has used. Changes to other kinds are ignored. */
  readonly #kinds = new Set<Thing['kind']>();
  #lastLook = -Infinity;
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: ThingWatchParts) {
    this.#parts = parts;
  }

  watch({ resource, values }: WatchResource): void {
    const there = thingsNamed(values, this.#present(new Set(['address', 'mount'])) ?? []);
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

  #listen(kind: Thing['kind']): void {
    const { events, problem } = this.#parts;
    const changed = (): void => {
      const waitMs = lookPauseMs - (performance.now() - this.#lastLook);
      if (waitMs <= 0) this.look();
      else this.#timer ??= setTimeout(() => this.look(), waitMs).unref();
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
  #present(kinds: ReadonlySet<Thing['kind']>): readonly Thing[] | undefined {
    try {
      return presentThings(kinds);
    } catch (error) {
      this.#parts.problem(`lost addresses and mounts will be noticed only by the next monitor: ${String(error)}`);
      return undefined;
    }
  }

  look(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#lastLook = performance.now();
    if (this.#kinds.size === 0) return;
    const present = this.#present(this.#kinds);
    if (present === undefined) return;
    for (const [resource, { values, there }] of this.#resources) {
      const now = thingsNamed(values, present);
      this.#resources.set(resource, { values, there: now });
      for (const { name, loss } of there)
        if (!now.some((thing) => thing.name === name)) this.#parts.tell(resource, loss);
    }
  }
}
