/**
 * Self-fencing as the production host does it: a watchdog feeder, and one watcher for each disk that can carry a reset
 * message. Each run of a daemon has its own instance.
 */
import { WatchdogFeeder, type WatchdogFeederParts } from '@systole/node';
import { DiskReachability, firstPollMs, Watcher, type WatcherNote } from '@systole/stonith';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { WATCHDOG_MS } from '../machines/machine-control.ts';
import { type FenceDisks, REACH_MS } from './fence-disks.ts';
import type { Machine } from '../machines/machine.ts';

/** The longest that a hanging disk can delay the daemon's exit. */
const DISARM_TIMEOUT_MS = 6000;
const POLL_INTERVAL_MS = 100;

export type ResetMode = 'reset' | 'off' | 'crashdump';

export interface SelfFencingParts {
  readonly machine: Machine;
  readonly events: EventQueue;
  readonly disks: FenceDisks | undefined;
  readonly hasBooted: boolean;
  readonly resetMachine: (how: ResetMode, why: string) => void;
  /** Called when a slot message asks the node to shut down gracefully. */
  readonly leave: () => void;
}

export class SelfFencing {
  readonly #parts: SelfFencingParts;
  readonly #boots: number;
  readonly #view: DiskReachability;
  /** Disks that have not been read yet. */
  readonly #unseen: Set<string>;
  /** Disks to which the latest note has not been written yet. */
  readonly #unnoted = new Set<string>();
  #feeder: WatchdogFeeder | undefined;
  #note: WatcherNote | undefined;
  #isFed = false;
  #isDeviceOpen = false;
  #isOver = false;

  constructor(parts: SelfFencingParts) {
    this.#parts = parts;
    const { machine, disks } = parts;
    this.#boots = machine.boots;
    const names = disks?.names ?? [];
    this.#view = new DiskReachability(names, REACH_MS);
    this.#unseen = new Set(names);
    for (const name of names) this.#watch(name);
  }

  get hasBooted(): boolean {
    return this.#parts.hasBooted;
  }

  /** Calls `prepared` once all disks have been read, or after a timeout. */
  prepare(prepared: () => void): void {
    this.#waitForDisks(this.#unseen, firstPollMs, prepared);
  }

  /** Arms the watchdog and records that on the disks. */
  begin(node: WatchdogFeederParts['node'], isQuorumHeldNow: () => boolean): void {
    const { machine, disks, resetMachine } = this.#parts;
    this.#note = { isArmed: true, deathS: (REACH_MS + WATCHDOG_MS) / 1000 };
    if (!machine.watchdog.isOpen) this.#openDevice();
    this.#feeder = new WatchdogFeeder({
      watchdog: { feed: () => this.#feed(), disarm: () => undefined },
      countdownS: WATCHDOG_MS / 1000,
      ...(disks === undefined ? {} : { disks: { isReachable: () => this.#view.isReachable(machine.monotonic()) } }),
      node,
      isQuorumHeldNow,
      nowMs: () => machine.monotonic(),
      overdue: (why) => resetMachine('reset', `resets itself: ${why}`),
      die: (why) => resetMachine('reset', why),
      problem: (error) => {
        throw error;
      },
    });
  }

  /** Whether the feeder feeds the watchdog now. */
  feeds(): boolean {
    this.#isFed = false;
    this.#feeder?.feedIfAllowed();
    return this.#isFed;
  }

  #feed(): void {
    if (!this.#isDeviceOpen) this.#openDevice();
    this.#isFed = true;
  }

  /** Replaces the holder process of a previous daemon, if there is one, with this daemon and its own holder. */
  #openDevice(): void {
    const { watchdog } = this.#parts.machine;
    if (watchdog.isOpen) watchdog.close();
    watchdog.open();
    watchdog.inherit();
    this.#isDeviceOpen = true;
  }

  /** The daemon has died, and its watchers with it. The kernel closes its files. */
  stop(): void {
    if (this.#isDeviceOpen) this.#parts.machine.watchdog.close();
    this.#isDeviceOpen = false;
    this.#isOver = true;
  }

  /** The node has shut down gracefully. The disks must record that the watchdog is disarmed before it actually is. */
  end(ended: () => void): void {
    const { disks, machine } = this.#parts;
    this.#note = { isArmed: false, deathS: 0 };
    machine.watchdog.disarm();
    this.#isDeviceOpen = false;
    for (const name of disks?.names ?? []) this.#unnoted.add(name);
    this.#waitForDisks(this.#unnoted, DISARM_TIMEOUT_MS, () => {
      this.stop();
      ended();
    });
  }

  /** Calls `done` once no disk is pending, or after the timeout. */
  #waitForDisks(pending: ReadonlySet<string>, timeoutMs: number, done: () => void): void {
    const { events, machine } = this.#parts;
    const deadline = events.now + timeoutMs;
    const check = (): void => {
      if (this.#isDead()) return;
      if (pending.size > 0 && events.now < deadline) events.after(POLL_INTERVAL_MS, () => machine.whenAwake(check));
      else done();
    };
    check();
  }

  #isDead(): boolean {
    const { machine } = this.#parts;
    return this.#isOver || machine.power !== 'on' || machine.boots !== this.#boots;
  }

  #watch(name: string): void {
    const { machine, events, disks, hasBooted, resetMachine, leave } = this.#parts;
    const watcher: Watcher = new Watcher({
      node: machine.name,
      hasBooted,
      start: 'always',
      nowMs: () => machine.monotonic(),
      reset: (how, from) => {
        resetMachine(how, `${from} wrote "${how}" to ${name}`);
        return undefined;
      },
      report: (event) => {
        if (event.type === 'looked') this.#view.looked(name, event.begunAtMs);
        if (event.type === 'noted' && event.note === this.#note) this.#unnoted.delete(name);
        if (event.type === 'ready') {
          uuid = event.header.uuid;
          this.#unseen.delete(name);
        }
        if (event.type === 'leave') leave();
      },
    });
    let uuid: string | undefined;
    const round = (): void => {
      if (uuid !== undefined && this.#note !== undefined) watcher.note({ note: this.#note, uuid });
      const driver = { machine, isOver: () => this.#isDead() };
      disks?.disk(name).run(driver, watcher.round(), () => events.after(watcher.pauseMs, round));
    };
    round();
  }
}
