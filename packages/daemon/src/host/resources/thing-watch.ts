/** Watches the addresses and mounts that resources' parameters name, and tells when one that was there is gone. */
import type { WatchResource } from '@systole/lrm';
import type { KernelEvents } from '@systole/linux/native/kernel-events';
import { presentThings, type Thing, thingsNamed } from './things.ts';

/** Changes may come in floods, on a machine with many containers: not more than one look in so long. */
const lookPauseMs = 50;

export interface ThingWatchParts {
  readonly events: KernelEvents | undefined;
  readonly tell: (resource: string, what: string) => void;
  /** Something cannot be watched. */
  readonly problem: (text: string) => void;
}

export class ThingWatch {
  readonly #parts: ThingWatchParts;
  /** By resource: what its parameters name, and what of that was there at the last look. */
  readonly #resources = new Map<string, { readonly values: readonly string[]; readonly there: readonly Thing[] }>();
  /** Of which something has been there: all others are no business of the cluster's. */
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
      problem(`a lost ${kind} is noticed at the next monitor only: ${String(error)}`);
    }
  }

  /** Undefined: the system does not tell, as when too many files are open. Then nothing is known to be gone. */
  #present(kinds: ReadonlySet<Thing['kind']>): readonly Thing[] | undefined {
    try {
      return presentThings(kinds);
    } catch (error) {
      this.#parts.problem(`lost addresses and mounts are noticed at the next monitor only: ${String(error)}`);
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
