/**
 * Power control for all machines: power state, the effects of a power loss, boot times, and the watchdogs that reset a
 * machine when its daemon stops feeding them.
 */
import type { EventQueue } from '../../determinism/event-queue.ts';
import { firstCopy, isCopy, isGuestMachine, isRemoteMachine, machineName } from './machine-names.ts';
import { Disk } from './disk.ts';
import { between } from '../../determinism/random-choices.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { Machine, type Programs } from './machine.ts';
import type { Network } from '../network/network.ts';
import type { Services } from '../services/services.ts';

/** A machine resets if its watchdog is not fed for this long. Its peers wait twice as long. */
export const WATCHDOG_MS = 4000;
/** How often a watchdog is checked. */
const WATCH_EVERY_MS = 500;
/** After the fault phase, a machine that is switched off is switched on again within this time. */
const RETURN_MS = 10_000;

export interface MachineControlParts {
  readonly seed: number;
  readonly ids: readonly number[];
  /** The machines that stay off until `switchOn`. */
  readonly spares: readonly number[];
  readonly events: EventQueue;
  readonly programs: Programs;
  readonly services: Services;
  readonly network: Network;
  readonly hasWatchdogs: boolean;
  /**
   * The maximum number of running copies. Without fencing, a cloned majority forms a second quorum, which no protocol
   * can prevent.
   */
  readonly copiesMax: number;
  readonly see: (event: WorldEvent) => void;
  /** Called when a machine has booted and its init system starts the daemon. */
  readonly booted: (machine: Machine) => void;
  /** Called when a machine goes down with everything on it. */
  readonly goesDown: (machine: Machine, why: string) => void;
  /** True if the daemon is running and feeds the watchdog, or has shut down gracefully and disarmed it. */
  readonly isWatchdogQuiet: (id: number) => boolean;
}

export class MachineControl {
  readonly #parts: MachineControlParts;
  readonly #machines = new Map<number, Machine>();
  readonly #remotes = new Map<number, Machine>();
  readonly #copies = new Map<number, Machine>();
  /** Machines that the fault plan keeps powered off, and until when. */
  readonly #downUntil = new Map<number, number>();
  /** Spare and retired machines. Nothing but `switchOn` powers them on. */
  readonly #unplugged: Set<number>;
  #isHealed = false;

  constructor(parts: MachineControlParts) {
    this.#parts = parts;
    const { seed, ids, spares, events, programs } = parts;
    this.#unplugged = new Set(spares);
    for (const id of ids) {
      const disk = new Disk(seed, id, events);
      const machine = new Machine({ id, name: machineName(id), events, disk, programs });
      machine.nextPpm = between(-200, 200, seed, 'ppm', id);
      (isRemoteMachine(id) ? this.#remotes : this.#machines).set(id, machine);
      if (!isGuestMachine(id) && !spares.includes(id))
        events.at(between(0, 400, seed, 'firstBoot', id), () => this.#boot(machine));
    }
  }

  get all(): readonly Machine[] {
    return [...this.#machines.values()];
  }

  /** The machines that are remote nodes. */
  get remotes(): readonly Machine[] {
    return [...this.#remotes.values()];
  }

  /** Machines of which a copy has been started. */
  get copied(): readonly Machine[] {
    return this.all.filter(({ id }) => this.#copies.has(firstCopy + id));
  }

  get(id: number): Machine {
    const machine = this.#machines.get(id) ?? this.#remotes.get(id) ?? this.#copies.get(id);
    if (machine === undefined) throw new RangeError(`no machine ${id}`);
    return machine;
  }

  isOn(id: number): boolean {
    return (this.#machines.get(id) ?? this.#remotes.get(id) ?? this.#copies.get(id))?.power === 'on';
  }

  /** Starts a copy of the machine, as if an operator had cloned it by mistake and noticed after `forMs`. */
  switchOnCopy(id: number, forMs: number): void {
    const copyId = firstCopy + id;
    const running = [...this.#copies.keys()].filter((each) => this.isOn(each));
    if (this.isOn(copyId) || running.length >= this.#parts.copiesMax) return;
    const { events, programs, network } = this.#parts;
    const { name, disk } = this.get(id);
    // A spare is still blank. The copy of a cluster's only voter would be a second cluster.
    if (disk.read('settings') === undefined || disk.state.recentVoters.some(({ length }) => length === 1)) return;
    const copy = new Machine({ id: copyId, name, events, disk: disk.copyFor(copyId), programs });
    this.#copies.set(copyId, copy);
    network.connect(copyId);
    this.#boot(copy);
    events.after(forMs, () => {
      if (this.#copies.get(copyId) === copy) this.powerOff(copyId, 'the copy was discovered');
    });
  }

  powerOff(id: number, why: string, fencedBy?: number): void {
    const machine = this.get(id);
    if (machine.power === 'off') return;
    const { goesDown, services, see } = this.#parts;
    goesDown(machine, why);
    machine.powerOff();
    services.powerOff(id);
    see({ type: 'power', machine: id, isOn: false, why, ...(fencedBy === undefined ? {} : { fencedBy }) });
    // An operator's `off` can still be in progress when the fault phase ends. The operator then switches the machine on
    // again, so that the cluster can converge.
    if (this.#isHealed && !isCopy(id) && !isGuestMachine(id))
      this.#parts.events.after(RETURN_MS, () => this.powerOn(id));
  }

  powerOn(id: number): void {
    const machine = this.get(id);
    const { events, seed } = this.#parts;
    if (machine.power !== 'off' || this.#unplugged.has(id) || (this.#downUntil.get(id) ?? 0) > events.now) return;
    machine.power = 'booting';
    const [least, most] = isGuestMachine(id) ? [500, 4000] : [3000, 10_000];
    events.after(between(least, most, seed, 'boot', id, machine.boots), () => {
      // A copy that was about to reboot may have been replaced by a newer copy; only the current one may boot.
      if (machine.power === 'booting' && this.get(id) === machine) this.#boot(machine);
    });
  }

  /** Powers the machine off until `switchOn`. */
  unplug(id: number): void {
    this.#unplugged.add(id);
    this.powerOff(id, 'taken out of service');
  }

  /** Starts the daemon on a spare or retired machine, without the delay of a boot. */
  switchOn(id: number): void {
    if (this.#unplugged.delete(id)) this.#boot(this.get(id));
  }

  /** Power-cycles the machine. */
  reset(id: number, why: string): void {
    this.powerOff(id, why);
    this.powerOn(id);
  }

  /** Cuts the power. The machine cannot be switched on for `forMs`. */
  losePower(id: number, forMs: number): void {
    const { events } = this.#parts;
    this.#downUntil.set(id, events.now + forMs);
    this.powerOff(id, 'power lost');
    events.after(forMs, () => this.powerOn(id));
  }

  /** Gives every machine power, a working disk and the correct time, and resumes paused machines. */
  heal(): void {
    this.#isHealed = true;
    this.#downUntil.clear();
    for (const copy of this.#copies.keys()) this.powerOff(copy, 'the copy was discovered');
    for (const machine of [...this.#machines.values(), ...this.#remotes.values()]) {
      machine.disk.isFull = false;
      machine.disk.isReadOnly = false;
      machine.disk.flushMs = 1;
      machine.lagMs = 0;
      machine.submitDelayMs = 0;
      machine.setWallClock();
      if (machine.isPaused) machine.resume();
      if (!isGuestMachine(machine.id)) this.powerOn(machine.id);
    }
  }

  #boot(machine: Machine): void {
    machine.boot();
    const { see, booted, hasWatchdogs, events } = this.#parts;
    see({ type: 'power', machine: machine.id, isOn: true, why: 'booted' });
    booted(machine);
    if (hasWatchdogs && !isRemoteMachine(machine.id)) this.#watch(machine, machine.boots, events.now);
  }

  /**
   * Runs the machine's watchdog, which keeps counting during a pause, but not during a suspension. A running daemon feeds
   * it if the node allows that.
   */
  #watch(machine: Machine, boots: number, fedAt: number): void {
    if (machine.power !== 'on' || machine.boots !== boots) return;
    const { events, isWatchdogQuiet } = this.#parts;
    if (machine.isSuspended) {
      events.after(WATCH_EVERY_MS, () => this.#watch(machine, boots, fedAt + WATCH_EVERY_MS));
      return;
    }
    const feeds = !machine.isPaused && isWatchdogQuiet(machine.id);
    if (!feeds && events.now - Math.max(fedAt, machine.watchdog.fedByKernelAt) >= WATCHDOG_MS) {
      this.reset(machine.id, 'watchdog timeout');
      return;
    }
    const lastFedAt = feeds ? events.now : fedAt;
    events.after(WATCH_EVERY_MS, () => this.#watch(machine, boots, lastFedAt));
  }
}
