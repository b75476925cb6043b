/**
 * Resets a machine whose node must not go on, as the host does: the feeder of its watchdog, and a watcher for each disk on
 * which it can be told to reset. Each run of a daemon has its own.
 */
import { WatchdogFeeder, type WatchdogFeederParts } from '@systole/node';
import { DiskReachability, firstPollMs, Watcher, type WatcherNote } from '@systole/stonith';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { WATCHDOG_MS } from '../machines/machine-control.ts';
import { type FenceDisks, REACH_MS } from './fence-disks.ts';
import type { Machine } from '../machines/machine.ts';

/** A disk that hangs holds up the daemon's end for so long at most. */
const TAKE_BACK_MS = 6000;
const LOOK_EVERY_MS = 100;

export type ResetMode = 'reset' | 'off' | 'crashdump';

export interface SelfFencingParts {
  readonly machine: Machine;
  readonly events: EventQueue;
  readonly disks: FenceDisks | undefined;
  readonly hasBooted: boolean;
  readonly resetMachine: (how: ResetMode, why: string) => void;
  /** A message asks the node to leave in order. */
  readonly leave: () => void;
}

export class SelfFencing {
  readonly #parts: SelfFencingParts;
  readonly #boots: number;
  readonly #view: DiskReachability;
  /** Disks that have not been looked at yet. */
  readonly #unseen: Set<string>;
  /** Disks on which the last note does not stand yet. */
  readonly #unnoted = new Set<string>();
  #feeder: WatchdogFeeder | undefined;
  #note: WatcherNote | undefined;
  #isFed = false;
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

  /** The daemon goes on when all disks have been seen, or after a while. */
  prepare(prepared: () => void): void {
    const { events, machine } = this.#parts;
    const goesOnAt = events.now + firstPollMs;
    const look = (): void => {
      if (this.#isDead()) return;
      if (this.#unseen.size > 0 && events.now < goesOnAt) events.after(LOOK_EVERY_MS, () => machine.whenAwake(look));
      else prepared();
    };
    look();
  }

  /** From here on the watchdog is armed, and the disks are told so. */
  begin(node: WatchdogFeederParts['node'], isQuorumHeldNow: () => boolean): void {
    const { machine, disks, resetMachine } = this.#parts;
    this.#note = { isArmed: true, deathS: (REACH_MS + WATCHDOG_MS) / 1000 };
    this.#feeder = new WatchdogFeeder({
      watchdog: { feed: () => (this.#isFed = true), disarm: () => undefined },
      countdownS: WATCHDOG_MS / 1000,
      ...(disks === undefined ? {} : { disks: { isReachable: () => this.#view.isReachable(machine.monotonic()) } }),
      node,
      isQuorumHeldNow,
      nowMs: () => machine.monotonic(),
      die: (why) => resetMachine('reset', why),
      problem: (error) => {
        throw error;
      },
    });
  }

  /** Whether the watchdog is fed now. */
  feeds(): boolean {
    this.#isFed = false;
    this.#feeder?.feedIfAllowed();
    return this.#isFed;
  }

  /** The daemon is dead, and its watchers with it. */
  stop(): void {
    this.#isOver = true;
  }

  /** The node has left in order: first the disks hear that nothing stands behind it any more, then nothing does. */
  end(ended: () => void): void {
    const { disks, events, machine } = this.#parts;
    this.#note = { isArmed: false, deathS: 0 };
    for (const name of disks?.names ?? []) this.#unnoted.add(name);
    const giveUpAt = events.now + TAKE_BACK_MS;
    const look = (): void => {
      if (this.#isDead()) return;
      if (this.#unnoted.size > 0 && events.now < giveUpAt) {
        events.after(LOOK_EVERY_MS, () => machine.whenAwake(look));
        return;
      }
      this.stop();
      ended();
    };
    look();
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
        resetMachine(how, `${from} says "${how}" on ${name}`);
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
