/**
 * Shared disks for disk-based fencing, with one slot per node. The production agent and watchers run on in-memory disks
 * in virtual time. Each path from a machine to a disk can fail independently.
 */
import {
  createSlots,
  DiskError,
  type DiskMessage,
  type DiskProcedure,
  type DiskStep,
  type DiskTimes,
  type DiskCommand,
  fenceByDisk,
  type DiskResponse,
  writeMessage,
  runDiskCommand,
  slotAreaBytes,
} from '@systole/stonith';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { draw } from '../../determinism/random-choices.ts';
import type { FenceInput } from './fence-devices.ts';
import type { Machine } from '../machines/machine.ts';
import { StoragePaths } from '../machines/storage-paths.ts';

/** With the machine's watchdog, a message confirms fencing after seven seconds. */
const times: DiskTimes = { watchdogS: 3, allocateS: 1, loopS: 1, msgwaitS: 6 };
/** A node that has not read a disk for this long considers it unreachable. */
export const REACH_MS = times.watchdogS * 1000;
const SECTOR_BYTES = 512;
const STEP_MAX_MS = 4;
/** The timeout of a disk command; the same as in production. */
const COMMAND_MS = 3000;

const nothing = new Uint8Array();

/** The machine that performs an operation, and whether the operation has been cancelled. */
export interface Driver {
  readonly machine: Machine;
  readonly isOver: () => boolean;
}

export interface AgentEnd {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

class FenceDisk {
  readonly paths: StoragePaths;
  readonly #seed: number;
  readonly #events: EventQueue;
  readonly #bytes = new Uint8Array(slotAreaBytes);
  #times = 0;

  constructor(seed: number, events: EventQueue) {
    this.paths = new StoragePaths({ seed, events, usualMaxMs: STEP_MAX_MS, hasSessions: true });
    this.#seed = seed;
    this.#events = events;
    this.make();
  }

  /** Creates or re-creates the slot area, as an operator would. No node has a slot afterwards. */
  make(): void {
    this.#times += 1;
    const uuid = draw(this.#seed, 'uuid', this.#times).toString(16).padStart(32, '0');
    this.#runSynchronously(createSlots(times, { sectorBytes: SECTOR_BYTES, uuid }));
  }

  /** Writes a message into a node's slot, as an operator would. */
  post(node: string, message: DiskMessage): void {
    try {
      this.#runSynchronously(writeMessage(node, { message, from: 'operator' }));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error; // the node has no slot at present
    }
  }

  #runSynchronously(procedure: DiskProcedure<unknown>): void {
    for (let at = procedure.next(nothing); at.done !== true;) at = procedure.next(this.#do(at.value));
  }

  /**
   * Runs a procedure on the disk. `ended` receives the result or the disk error; it is not called if the driver is
   * cancelled first.
   */
  run<Value>(
    { machine, isOver }: Driver,
    procedure: DiskProcedure<Value>,
    ended: (end: Value | DiskError) => void,
  ): void {
    const { paths } = this;
    const go = (next: () => IteratorResult<DiskStep, Value>): void =>
      machine.whenAwake(() => {
        if (isOver()) return;
        let at: IteratorResult<DiskStep, Value>;
        try {
          at = next();
        } catch (error) {
          if (!(error instanceof DiskError)) throw error;
          ended(error);
          return;
        }
        if (at.done === true) ended(at.value);
        else if (!isOver()) execute(at.value);
      });
    const execute = (step: DiskStep): void => {
      if (step.type === 'pause') this.#events.after(step.ms, () => go(() => procedure.next(nothing)));
      else if (paths.has('fails', machine.id))
        paths.pass(machine, () => go(() => procedure.throw(new DiskError('input/output error'))));
      else
        paths.pass(machine, () => {
          const answer = this.#do(step);
          paths.pass(machine, () => go(() => procedure.next(answer)));
        });
    };
    go(() => procedure.next(nothing));
  }

  #do(step: DiskStep): Uint8Array {
    if (step.type === 'read') return this.#bytes.slice(step.offset, step.offset + step.length);
    if (step.type === 'write') this.#bytes.set(step.content, step.offset);
    return nothing;
  }
}

export class FenceDisks {
  readonly #events: EventQueue;
  readonly #disks: ReadonlyMap<string, FenceDisk>;

  constructor(seed: number, events: EventQueue, names: readonly string[]) {
    this.#events = events;
    this.#disks = new Map(names.map((name) => [name, new FenceDisk(draw(seed, 'fenceDisk', name), events)]));
  }

  get names(): readonly string[] {
    return [...this.#disks.keys()];
  }

  disk(name: string): FenceDisk {
    const disk = this.#disks.get(name);
    if (disk === undefined) throw new RangeError(`no disk ${name}`);
    return disk;
  }

  heal(): void {
    for (const { paths } of this.#disks.values()) paths.heal();
  }

  /** Runs the `fence_disk` agent as a process on a machine. */
  fence(driver: Driver, { action, disks, target = '' }: FenceInput, ended: (end: AgentEnd) => void): void {
    const reports: string[] = [];
    const procedure = fenceByDisk(action, {
      disks,
      target,
      sender: driver.machine.name,
      watcher: 'known',
      report: (text) => reports.push(text),
    });
    const go = (responses: readonly DiskResponse[]): void => {
      if (driver.isOver()) return;
      const at = procedure.next(responses);
      if (at.done === true) {
        const { code, out = '', complaint = '' } = at.value;
        ended({ code, stdout: out, stderr: [...reports, complaint].join('\n') });
      } else if (at.value.type === 'pause')
        this.#events.after(at.value.ms, () => driver.machine.whenAwake(() => go([])));
      else this.#runOnDisks(driver, at.value, go);
    };
    go([]);
  }

  /** Runs the command for each disk in its own process, which times out if the disk does not respond. */
  #runOnDisks(
    driver: Driver,
    { disks, commandFor }: { readonly disks: readonly string[]; readonly commandFor: (disk: string) => DiskCommand },
    answered: (responses: readonly DiskResponse[]) => void,
  ): void {
    const responses = new Map<string, DiskResponse>();
    const end = (outcome: DiskResponse): void => {
      if (responses.has(outcome.disk)) return;
      responses.set(outcome.disk, outcome);
      if (responses.size === disks.length) answered([...responses.values()]);
    };
    for (const disk of disks) {
      this.disk(disk).run(
        { ...driver, isOver: () => driver.isOver() || responses.has(disk) },
        runDiskCommand(commandFor(disk), SECTOR_BYTES),
        (found) => end(found instanceof DiskError ? { disk, problem: found.message } : { disk, found }),
      );
      this.#events.after(COMMAND_MS, () => driver.machine.whenAwake(() => end({ disk, problem: 'did not respond' })));
    }
  }
}
