/**
 * The kernels' part of shared locks: each machine mounts one file system that all share, unmounts it now and then, and does as its
 * daemon says. Kernels outlive their daemons, and not their machines.
 */
import type { KernelLocksEffect } from '@systole/dlm/contract';
import type { NodeInput, SavedLocks } from '@systole/node';
import { between } from '../../determinism/random-choices.ts';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { Machine } from '../machines/machine.ts';

interface Kernel {
  /** With whom it shares the file system's locks; undefined: it does not, or not yet. */
  members?: readonly string[];
  want?: 'join' | 'leave';
  started: boolean;
  spaces: SavedLocks['spaces'];
  /** Called when it is unmounted. */
  afterwards?: () => void;
}

interface LockKernelsParts {
  readonly seed: number;
  readonly events: EventQueue;
  readonly see: (event: WorldEvent) => void;
  /** To the machine's daemon, if it runs. */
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

  /** For a daemon that starts. */
  saved(machine: Machine): SavedLocks {
    const { started, spaces } = this.#of(machine);
    return { boot: `${machine.id}/${machine.boots}`, has: started ? [space] : [], spaces };
  }

  /** A daemon runs: it hears what the kernel has asked meanwhile. Some time later a file system is mounted that is not. */
  daemonStarted(machine: Machine): void {
    const { want } = this.#of(machine);
    if (want !== undefined) this.#parts.give(machine, { type: 'wanted', space, want });
    this.#soon(machine, 100, 4000, () => this.#mount(machine));
  }

  #mount(machine: Machine): void {
    const kernel = this.#of(machine);
    if (kernel.started || kernel.want !== undefined) return;
    kernel.want = 'join';
    this.#parts.give(machine, { type: 'wanted', space, want: 'join' });
  }

  /** Before its node leaves the cluster. */
  unmount(machine: Machine, afterwards: () => void): void {
    const kernel = this.#of(machine);
    kernel.afterwards = afterwards;
    // A mount that is under way comes to its end first; here it is given up.
    if (!kernel.started) this.#unmounted(machine);
    else if (kernel.want === undefined) {
      kernel.want = 'leave';
      // The file system is not in use any more: from here on this kernel takes no locks, whatever it is still told.
      this.#tell(machine, undefined);
      this.#parts.give(machine, { type: 'wanted', space, want: 'leave' });
    }
  }

  #unmounted(machine: Machine): void {
    const kernel = this.#of(machine);
    const { afterwards, spaces } = kernel;
    this.#kernels.set(machine.id, { started: false, spaces });
    this.#tell(machine, undefined);
    afterwards?.();
  }

  poweredOff(machine: Machine): void {
    this.#kernels.delete(machine.id);
  }

  /** From now on what is mounted stays mounted. */
  rest(): void {
    this.#isQuiet = true;
  }

  #tell(machine: Machine, members: readonly string[] | undefined): void {
    this.#parts.see({ type: 'locks', machine: machine.id, ...(members === undefined ? {} : { members }) });
  }

  carryOut(machine: Machine, effect: KernelLocksEffect): void {
    const kernel = this.#of(machine);
    switch (effect.type) {
      case 'saveLocks':
        kernel.spaces = effect.spaces;
        break;
      case 'stopLocks':
        this.#soon(machine, 0, stopMaxMs, () => {
          delete kernel.members;
          this.#tell(machine, undefined);
          this.#parts.give(machine, { type: 'locksStopped', space, change: effect.change });
        });
        break;
      case 'startLocks':
        kernel.members = effect.members.map(({ node }) => node).toSorted();
        kernel.started = true;
        if (kernel.want === 'join') delete kernel.want;
        if (kernel.want !== 'leave') this.#tell(machine, kernel.members);
        if (effect.isNew)
          this.#soon(machine, 2000, 20_000, () => {
            if (this.#isQuiet || kernel.want !== undefined) return;
            this.unmount(machine, () => this.#soon(machine, 100, 3000, () => this.#mount(machine)));
          });
        break;
      case 'releaseLocks':
        this.#unmounted(machine);
        break;
      case 'answerFileLock':
      case 'saveFileLocks':
        break; // no program here locks files
    }
  }

  /** Why not all of these machines share the locks; undefined: they do. */
  missing(machines: readonly Machine[]): string | undefined {
    const names = machines.map(({ name }) => name).toSorted();
    const odd = machines.find((machine) => this.#of(machine).members?.join() !== names.join());
    if (odd === undefined) return undefined;
    const { members, want } = this.#of(odd);
    return `${odd.name} shares locks with ${members?.join(', ') ?? 'nobody'}${want === undefined ? '' : `, and wants to ${want}`}`;
  }
}
