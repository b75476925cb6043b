/**
 * The kernel side of shared locks. Each machine mounts one shared file system, and follows its daemon's instructions.
 * Either a resource agent mounts and unmounts it, or the machine does so at random. Kernel state survives a daemon
 * restart but not a power loss.
 */
import type { KernelLocksEffect } from '@systole/dlm/contract';
import type { NodeInput, SavedLocks } from '@systole/node';
import { between } from '../../determinism/random-choices.ts';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { Machine } from '../machines/machine.ts';

interface Kernel {
  /** The nodes that share the file system's locks; undefined while locking is stopped or not yet started. */
  members?: readonly string[];
  want?: 'join' | 'leave';
  started: boolean;
  /** The changes for which a stop is pending. The daemon executes them in order. */
  stops?: number[];
  spaces: SavedLocks['spaces'];
  /** Called after the unmount. */
  afterwards?: () => void;
}

interface LockKernelsParts {
  readonly seed: number;
  /** Whether the file system is a resource. */
  readonly isResource: boolean;
  readonly events: EventQueue;
  readonly see: (event: WorldEvent) => void;
  /** Delivers an input to the machine's daemon, if it is running. */
  readonly give: (machine: Machine, input: NodeInput) => void;
}

const space = 'fs';
const stopMaxMs = 40;

export class LockKernels {
  readonly #parts: LockKernelsParts;
  readonly #kernels = new Map<number, Kernel>();
  #isQuiet = false;
  #count = 0;

  constructor(parts: LockKernelsParts) {
    this.#parts = parts;
  }

  #of(machine: Machine): Kernel {
    const kernel = this.#kernels.get(machine.id) ?? { started: false, spaces: {} };
    this.#kernels.set(machine.id, kernel);
    return kernel;
  }

  #soon(machine: Machine, min: number, max: number, act: () => void): void {
    const { events, seed } = this.#parts;
    const { boots } = machine;
    events.after(between(min, max, seed, 'locks', machine.id, (this.#count += 1)), () =>
      machine.whenAwake(() => (machine.power === 'on' && machine.boots === boots ? act() : undefined)),
    );
  }

  /** The lock state that a starting daemon finds. */
  saved(machine: Machine): SavedLocks {
    const { started, spaces } = this.#of(machine);
    return { boot: `${machine.id}/${machine.boots}`, has: started ? [space] : [], spaces };
  }

  /**
   * Delivers the kernel's pending request to a daemon that has started, and mounts the file system a little later
   * unless it is a resource.
   */
  daemonStarted(machine: Machine): void {
    const { want } = this.#of(machine);
    if (want !== undefined) this.#parts.give(machine, { type: 'wanted', space, want });
    if (!this.#parts.isResource) this.#soon(machine, 100, 4000, () => this.#mount(machine));
  }

  /** The agent's `mount` or `umount`, which blocks until this returns true. */
  setMounted(machine: Machine, isMounted: boolean): boolean {
    const { want, started } = this.#of(machine);
    if (want !== undefined) return false;
    if (started === isMounted) return true;
    if (isMounted) this.#mount(machine);
    else this.#unmount(machine, () => undefined);
    return false;
  }

  /** An operator unmounts a file system that is not a resource before stopping the daemon. */
  prepareShutdown(machine: Machine, afterwards: () => void): void {
    if (this.#parts.isResource) afterwards();
    else this.#unmount(machine, afterwards);
  }

  #mount(machine: Machine): void {
    const kernel = this.#of(machine);
    if (kernel.started || kernel.want !== undefined) return;
    kernel.want = 'join';
    this.#parts.give(machine, { type: 'wanted', space, want: 'join' });
  }

  #unmount(machine: Machine, afterwards: () => void): void {
    const kernel = this.#of(machine);
    kernel.afterwards = afterwards;
    // A real mount in progress would complete first; the simulation aborts it.
    if (!kernel.started) this.#unmounted(machine);
    else if (kernel.want === undefined) {
      kernel.want = 'leave';
      // The file system is no longer in use: this kernel takes no more locks, whatever the daemon sends it.
      this.#report(machine, undefined);
      this.#parts.give(machine, { type: 'wanted', space, want: 'leave' });
    }
  }

  #unmounted(machine: Machine): void {
    const kernel = this.#of(machine);
    const { afterwards, spaces } = kernel;
    this.#kernels.set(machine.id, { started: false, spaces });
    this.#report(machine, undefined);
    afterwards?.();
  }

  poweredOff(machine: Machine): void {
    this.#kernels.delete(machine.id);
  }

  /** Stops the random unmounts. */
  quiesce(): void {
    this.#isQuiet = true;
  }

  #report(machine: Machine, members: readonly string[] | undefined): void {
    this.#parts.see({ type: 'locks', machine: machine.id, ...(members === undefined ? {} : { members }) });
  }

  execute(machine: Machine, effect: KernelLocksEffect): void {
    const kernel = this.#of(machine);
    switch (effect.type) {
      case 'saveLocks':
        kernel.spaces = effect.spaces;
        break;
      case 'stopLocks':
        (kernel.stops ??= []).push(effect.change);
        this.#soon(machine, 0, stopMaxMs, () => {
          delete kernel.members;
          this.#report(machine, undefined);
          this.#parts.give(machine, { type: 'locksStopped', space, change: kernel.stops?.shift() ?? effect.change });
        });
        break;
      case 'startLocks':
        kernel.members = effect.members.map(({ node }) => node).toSorted();
        kernel.started = true;
        if (kernel.want === 'join') delete kernel.want;
        if (kernel.want !== 'leave') this.#report(machine, kernel.members);
        if (effect.isNew && !this.#parts.isResource)
          this.#soon(machine, 2000, 20_000, () => {
            if (this.#isQuiet || kernel.want !== undefined) return;
            this.#unmount(machine, () => this.#soon(machine, 100, 3000, () => this.#mount(machine)));
          });
        break;
      case 'releaseLocks':
        this.#unmounted(machine);
        break;
      case 'answerFileLock':
      case 'saveFileLocks':
        break; // no simulated program uses file locks
    }
  }

  isMounted(machine: Machine): boolean {
    return this.#of(machine).started;
  }

  /** Describes why these machines do not all share the locks; undefined if they do. */
  missing(machines: readonly Machine[]): string | undefined {
    const names = machines.map(({ name }) => name).toSorted();
    const odd = machines.find((machine) => this.#of(machine).members?.join() !== names.join());
    if (odd === undefined) return undefined;
    const { members, want } = this.#of(odd);
    return `${odd.name} shares locks with ${members?.join(', ') ?? 'no node'}${want === undefined ? '' : `, and is waiting to ${want}`}`;
  }
}
