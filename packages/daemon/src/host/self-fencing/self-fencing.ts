/**
 * Self-fencing. Feeds the machine's watchdog for as long as the node may keep running, and watches the shared disks
 * through which others can fence it. `docs/how-to/fencing.md` describes the setup.
 */
import { uptime } from 'node:os';
import process from 'node:process';
import type { SelfFencingReport } from '@systole/api';
import { defined, SystoleError } from '@systole/kernel';
import type { WatcherNote } from '@systole/stonith';
import type { DiskSettings } from '../../configuration/configuration.ts';
import { forceReboot, resetMachine, sysrqTrigger } from '@systole/linux/system/machine-reset';
import { watchdogAttribute } from '@systole/linux/system/watchdog-status';
import { type WatchdogNote, WatchdogNotes, type NoteStore } from '../disk/watchdog-notes.ts';
import { remedyFor, revokeNotes } from '../disk/revoke-notes.ts';
import { DiskWatch } from '../disk/watch.ts';
import { monotonicMs } from '../disk/watch-protocol.ts';
import { WatchdogFeeder, feedEveryMs, type WatchdogFeederParts } from '@systole/node';
import type { Logger } from '@systole/linux/system/log';
import { Watchdog, type WatchdogOptions } from './watchdog.ts';

/**
 * The assumed timeout if the driver does not report one: the default of most drivers, and longer than any operator
 * would choose.
 */
const unknownCountdownS = 60;
/** Timeout for writing a note to the disks, so that a hung disk does not block shutdown. */
const noteWithinMs = 3000;
/** How many of its timeouts a watchdog gets in a test. The other nodes wait for at least two. */
const testCountdowns = 1.5;

interface SelfFencingSettings {
  readonly node: string;
  readonly watchdog?: string;
  readonly watchdogS?: number;
  /** Why the configured watchdog is not available. `watchdog` is then absent. */
  readonly watchdogProblem?: string;
  readonly disks?: DiskSettings;
  readonly hasBooted: boolean;
  /** The run directory. */
  readonly run: string;
  /** Stores the record of which disks carry a note of this node. */
  readonly store: NoteStore;
  /** Default: the real watchdog device. */
  readonly openWatchdog?: (options: WatchdogOptions) => Promise<Pick<Watchdog, 'countdownS' | 'feed' | 'disarm'>>;
  /** The sysrq file that resets the machine when written. Default: the kernel's. */
  readonly trigger?: string;
  readonly log: Logger;
  /** Reports why this machine is about to reset, or that it no longer is. */
  readonly expectReset?: (cause: string | undefined, isWatchdogTest?: boolean) => void;
  /** Resets this machine, because the other nodes assume that its watchdog has done so. */
  readonly resetOverdue: (reason: string) => void;
  /** Leaves the cluster gracefully, as requested by a message on a disk. */
  readonly leave: (reason: string) => void;
  /** Stops without leaving, because this machine is about to be reset. */
  readonly fail: (reason: string) => void;
}

export class SelfFencing {
  readonly #settings: SelfFencingSettings;
  readonly #disks: DiskWatch | undefined;
  readonly #notes: WatchdogNotes;
  /** Notes that the previous run left on disks that this one watches. */
  readonly #inherited: readonly WatchdogNote[];
  #watchdog: Pick<Watchdog, 'countdownS' | 'feed' | 'disarm'> | undefined;
  #feeder: WatchdogFeeder | undefined;
  #feeding: NodeJS.Timeout | undefined;
  #resetReason: string | undefined;
  #testDeadline: NodeJS.Timeout | undefined;

  private constructor(settings: SelfFencingSettings, notes: WatchdogNotes, disks: DiskWatch | undefined) {
    this.#settings = settings;
    this.#notes = notes;
    this.#inherited = notes.notes;
    this.#disks = disks;
  }

  /** Reads the disks. @throws SystoleError if a message there prevents this node from starting. */
  static async prepare(settings: SelfFencingSettings): Promise<SelfFencing> {
    const { disks, node, hasBooted, log, trigger = sysrqTrigger } = settings;
    const notes = await WatchdogNotes.load(settings.store);
    await revokeNotes({
      notes,
      node,
      watched: disks?.devices ?? [],
      hasBooted,
      start: disks?.start ?? 'always',
      die: (how) => resetMachine(how, trigger),
      log,
    });
    if (disks === undefined) return new SelfFencing(settings, notes, undefined);
    const inherited = notes.notes;
    const previous =
      inherited.length === 0 ? {} : { previousReachS: Math.min(...inherited.map(({ reachS }) => reachS)) };
    const later: { self?: SelfFencing; resetReason?: string } = {};
    const watch = await DiskWatch.start(
      { disks: disks.devices, notes, ...previous, node, hasBooted, start: disks.start, trigger },
      {
        problem: (disk, text) => log.error({ event: 'disk.failed', disk }, `${disk}: ${text}`),
        ready: (disk, uuid) => {
          // A disk that was unreadable at startup may turn out to have been replaced.
          const other = exchanged(inherited, disk, uuid);
          if (other !== undefined) settings.leave(other);
        },
        remark: (disk, text) => log.info({ event: 'disk.message', disk }, `${disk}: ${text}`),
        leave: (from) => settings.leave(`${from} requested it with a message on a shared disk`),
        dying: (reason) => {
          later.resetReason = reason;
          if (later.self !== undefined) later.self.#dying(reason);
        },
        died: (error) => settings.fail(`a disk watcher thread has died: ${error.message}`),
      },
    );
    const self = new SelfFencing(settings, notes, watch);
    later.self = self;
    const refusal = watch.refusal ?? later.resetReason ?? self.#exchanged();
    if (refusal !== undefined) {
      await watch.close();
      throw new SystoleError('refused', refusal);
    }
    return self;
  }

  #exchanged(): string | undefined {
    for (const { disk } of this.#inherited) {
      const uuid = this.#disks?.uuidOf(disk);
      const reason = uuid === undefined ? undefined : exchanged(this.#inherited, disk, uuid);
      if (reason !== undefined) return reason;
    }
    return undefined;
  }

  /**
   * Arms the watchdog and starts feeding it. @throws SystoleError if a disk has a note that this node cannot honour and
   * cannot replace.
   */
  async begin(node: WatchdogFeederParts['node'], isQuorumHeldNow: () => boolean): Promise<void> {
    const { watchdog: path, watchdogS, disks, run, log } = this.#settings;
    const wantedS = this.#disks?.watchdogS ?? watchdogS;
    if (path !== undefined) {
      const problem = (err: unknown): void =>
        log.warn(
          { event: 'watchdog.failed', err },
          'cannot start the process that holds the watchdog open; a daemon crash could delay the reset of this node',
        );
      const options = { path, wantedS, run, problem };
      const watchdog = await (this.#settings.openWatchdog?.(options) ?? Watchdog.open(options));
      this.#watchdog = watchdog;
      const countdown =
        watchdog.countdownS === undefined ? 'its driver does not report the timeout' : `${watchdog.countdownS} s`;
      const nowayout = this.#hasNoWayOut
        ? '; it cannot be disarmed (nowayout), so stopping the daemon resets this machine'
        : '';
      log.info({ event: 'watchdog.armed', device: path }, `the watchdog is armed: ${countdown}${nowayout}`);
    }
    const countdownS = this.#watchdog?.countdownS ?? wantedS ?? unknownCountdownS;
    this.#feeder = new WatchdogFeeder({
      ...(this.#watchdog === undefined ? {} : { watchdog: this.#watchdog }),
      countdownS,
      ...(this.#disks === undefined ? {} : { disks: this.#disks }),
      node,
      isQuorumHeldNow,
      nowMs: monotonicMs,
      uptimeMs: () => 1000 * uptime(),
      overdue: this.#settings.resetOverdue,
      die: (reason) => {
        log.fatal({ event: 'node.reset' }, `${reason}: this machine is going down`);
        const problem = resetMachine(disks?.timeoutAction ?? 'reset', this.#settings.trigger);
        this.#dying(problem === undefined ? reason : `${reason}; ${problem}`);
      },
      problem: (error) => log.error({ event: 'watchdog.failed', err: error }, 'could not feed the watchdog'),
      starving: (reason) =>
        this.#settings.expectReset?.(
          reason && `${path === undefined ? 'it reset itself' : 'its watchdog reset it'}, because ${reason}`,
        ),
    });
    if (this.#watchdog !== undefined || this.#disks !== undefined)
      this.#feeding = setInterval(() => this.#feeder?.feedIfAllowed(), feedEveryMs);
    if (this.#resetReason !== undefined) this.#feeder.withhold();
    if (this.#disks === undefined) return;
    // A read that began just before a message was written counts for `reachS`. Then feeding stops and the watchdog
    // timeout runs.
    const deathS = this.#disks.reachS + countdownS;
    const note = { isArmed: this.#watchdog?.countdownS !== undefined, deathS };
    // The node may join before the note is written, because until then messages do not count as fencing.
    void this.#note(this.#disks, note);
    const problem = (await this.#untrue(this.#disks, note)) ?? this.#resetReason;
    if (problem === undefined) return;
    // After a reboot nothing has run here yet, so the watchdog can be disarmed instead of resetting the machine.
    this.#stopFeeding(this.#settings.hasBooted && this.#resetReason === undefined);
    await this.#disks.close();
    throw new SystoleError('refused', problem);
  }

  /** Notes on the disks whether this node has a watchdog, for peers that write messages. */
  async #note(disks: DiskWatch, note: WatcherNote): Promise<void> {
    const { log } = this.#settings;
    const isNoted = await disks.note(note, noteWithinMs);
    if (!note.isArmed) {
      const text =
        "no watchdog, or one with an unknown timeout: messages on the disks cannot confirm this node's fencing";
      log.warn({ event: 'disk.unarmed' }, text);
    } else if (!isNoted) {
      log.warn(
        { event: 'disk.unnoted' },
        "too few disks could be written: messages on them cannot confirm this node's fencing yet",
      );
    }
  }

  /**
   * Checks that the previous run's notes which this run cannot honour have been replaced. The node must not join before
   * that.
   */
  async #untrue(disks: DiskWatch, note: WatcherNote): Promise<string | undefined> {
    const untrue = this.#inherited.filter(({ deathS }) => !note.isArmed || note.deathS > deathS);
    const left = await disks.unnoted(
      untrue.map(({ disk }) => disk),
      noteWithinMs,
    );
    const [disk] = left;
    if (disk !== undefined) {
      return (
        `${left.join(' and ')} may still have a watchdog record from this node's previous run; the record is no ` +
        `longer valid, and cannot be replaced. ${remedyFor(disk)}; or restore the node's watchdog`
      );
    }
    return this.#exchanged();
  }

  /** Stops feeding the watchdog, as a hung node would. If it does not fire, the machine is reset before the others rely on that. */
  testWatchdog(reason: string): void {
    const { expectReset, resetOverdue } = this.#settings;
    const countdownS = this.#watchdog?.countdownS;
    if (countdownS === undefined) return resetOverdue(`it has no watchdog with a known timeout to test (${reason})`);
    if (this.#testDeadline !== undefined) return;
    expectReset?.('its watchdog reset it during "stonith prove"', true);
    this.#feeder?.withhold();
    const waitS = countdownS * testCountdowns;
    this.#testDeadline = setTimeout(
      () => resetOverdue(`its watchdog had not fired ${waitS} s after it was last fed, during "stonith prove"`),
      waitS * 1000,
    );
  }

  get #hasNoWayOut(): boolean {
    const { watchdog } = this.#settings;
    return watchdog !== undefined && watchdogAttribute(watchdog, 'nowayout') === 1;
  }

  #dying(reason: string): void {
    if (this.#resetReason === undefined) this.#settings.expectReset?.(`it reset itself: ${reason}`);
    this.#resetReason ??= reason;
    this.#feeder?.withhold();
    this.#settings.fail(reason);
  }

  #stopFeeding(hasLeftInOrder: boolean): void {
    clearInterval(this.#feeding);
    clearTimeout(this.#testDeadline);
    this.#feeder?.stop(hasLeftInOrder);
  }

  report(): SelfFencingReport {
    const { watchdog, watchdogProblem } = this.#settings;
    const countdownS = this.#watchdog?.countdownS;
    return {
      ...(watchdog === undefined
        ? {}
        : {
            watchdog: { device: watchdog, ...defined({ countdownS }), ...(this.#hasNoWayOut && { hasNoWayOut: true }) },
          }),
      ...defined({ watchdogProblem }),
      disks: this.#disks?.report() ?? [],
    };
  }

  /**
   * Revokes the notes on the disks before disarming the watchdog. In the other order, peers could rely on a disarmed
   * watchdog.
   */
  async end(hasLeftInOrder: boolean, reason = 'it did not leave the cluster gracefully'): Promise<void> {
    if (hasLeftInOrder && this.#disks !== undefined) {
      await this.#disks.note({ isArmed: false, deathS: 0 }, noteWithinMs);
      // A disk that cannot be written now keeps its note, which the next start must deal with.
      const left = await this.#disks.unnoted(
        this.#notes.notes.map(({ disk }) => disk),
        noteWithinMs,
      );
      for (const disk of left) {
        const text = `${disk} still has this node's watchdog record; it is corrected at the next start`;
        this.#settings.log.warn({ event: 'disk.unnoted', disk }, text);
      }
    }
    this.#stopFeeding(hasLeftInOrder);
    const { log, expectReset } = this.#settings;
    if (hasLeftInOrder) expectReset?.(undefined);
    else if (this.#watchdog !== undefined && this.#resetReason === undefined)
      expectReset?.(`its watchdog reset it, because the daemon exited and left it armed: ${reason}`);
    if (hasLeftInOrder && this.#hasNoWayOut)
      log.warn(
        { event: 'watchdog.running' },
        'the watchdog cannot be disarmed (nowayout): this machine will reset unless the daemon is started again in time',
      );
    await this.#disks?.close();
  }
}

/**
 * Explains why this node must not run if a disk that carries its note has been replaced by another at the same path.
 */
function exchanged(inherited: readonly WatchdogNote[], disk: string, uuid: string): string | undefined {
  if (!inherited.some((left) => left.disk === disk && left.uuid !== uuid)) return undefined;
  return (
    `the disk at ${disk} is not the one on which the previous run of this node wrote its watchdog record, or it was ` +
    `reinitialized; a reset message on the old one would count as fencing, but this node would not read it. ${remedyFor('the old one')}`
  );
}

/**
 * Resets the machine, because peers are fencing this node and will assume that it has reset. With `isOverdue` they
 * already do, so there is no time to wait for the watchdog if sysrq has no effect.
 */
export function resetSelf(reason: string, log: Logger, isOverdue = false): void {
  log.fatal({ event: 'node.reset' }, `resetting this machine: ${reason}`);
  const bySysrq = resetMachine('reset');
  const problem = isOverdue ? forceReboot() : bySysrq;
  if (problem !== undefined) {
    log.fatal({ event: 'node.reset' }, `${problem}; waiting for the watchdog to reset the machine`);
  }
  process.exit(70); // the watchdog is no longer fed and will reset the machine
}
