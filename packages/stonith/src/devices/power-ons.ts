/**
 * The second half of a reboot. A node is fenced as soon as it is off, and is powered on afterwards on a best-effort basis.
 *
 * The node that runs `off` owns the power-on. It tells the others before the agent starts, and one of them takes over if
 * the owner is lost. A power-on pauses while the target is being fenced again, and is dropped once the target has been
 * powered off or on deliberately.
 */
import { byCodeUnit, type Instant, sameName } from '@systole/kernel';
import type { FencerContext } from '../contract/fencer-context.ts';
import type { Perform } from '../contract/message.ts';
import { type PowerOn, powerOnStates } from '../contract/records.ts';
import type { Catalog } from './catalog.ts';
import { effectOf } from './device-effect.ts';
import { actionLimit, ownTimeoutMs, tries } from './device.ts';
import type { JobResult, Jobs } from './jobs.ts';

/** Unless the device has `pcmk_on_timeout`, or a longer `pcmk_reboot_timeout`. */
const onTimeoutMs = 60_000;
/** The interval between members' turns to take over, so that normally only the first does. */
const turnMs = 1000;
/**
 * The wait before taking over from an owner whose `off` may still be running, and after this node's own restart. In a
 * quorate partition the DC fences the target again well before then, and a restarted node hears from its peers.
 */
const uncertainWaitMs = 15_000;
/** A power-on that nobody has taken over is abandoned after this time, because somebody may be working on the machine. */
const abandonedAfterMs = 300_000;
/** Finished records are kept so that they override outdated copies. Beyond this number, the oldest are dropped. */
const recordsMax = 64;

const jobPrefix = 'powerOn/';
const reviewTimer = 'stonith/powerOn';

interface Entry {
  record: PowerOn;
  /** The deliberate power operations on the target that had succeeded before this node learned of the record. */
  readonly earlier: readonly string[];
  /** Whether this run of the daemon became the owner, as opposed to an earlier run. */
  isOurs: boolean;
  hasReturned: boolean;
  /** When this node's own `off` ended. */
  offAt?: Instant;
  orphanedAt: Instant | undefined;
  job: string | undefined;
}

const isOpen = ({ state }: PowerOn): boolean => state !== 'failed' && state !== 'done';

const supersedes = (a: PowerOn, b: PowerOn): boolean =>
  (powerOnStates.indexOf(a.state) - powerOnStates.indexOf(b.state) ||
    a.takeovers - b.takeovers ||
    byCodeUnit(b.owner, a.owner)) > 0;

const idOf = ({ operation, step }: Perform): string => `${operation}/${step}`;

export class PowerOns {
  readonly #context: FencerContext;
  readonly #catalog: Catalog;
  readonly #jobs: Jobs;
  readonly #entries = new Map<string, Entry>();
  #jobCount = 0;
  #hasTimer = false;

  constructor(context: FencerContext, catalog: Catalog, jobs: Jobs) {
    this.#context = context;
    this.#catalog = catalog;
    this.#jobs = jobs;
  }

  all(): readonly PowerOn[] {
    return [...this.#entries.values()].map(({ record }) => record);
  }

  /** Whether some node is powering the target on. */
  isDue(target: string): boolean {
    return this.all().some((record) => record.state === 'due' && sameName(record.target, target));
  }

  /** Whether this node is running `on` on the device. */
  isUsing(device: string): boolean {
    return [...this.#entries.values()].some(({ record, job }) => job !== undefined && record.device === device);
  }

  offBegins(message: Perform): void {
    const { operation, target, device, action } = message;
    const { self, options } = this.#context;
    const about = { id: idOf(message), operation, target, device, isPartial: action === 'off' };
    this.#publish({ ...about, state: 'switchingOff', owner: self, takeovers: 0, at: options.wallClock(), reason: '' });
    const entry = this.#entries.get(about.id);
    if (entry !== undefined) entry.isOurs = true;
  }

  offEnded(message: Perform, isOk: boolean): void {
    const entry = this.#entries.get(idOf(message));
    if (entry === undefined) return;
    entry.offAt = this.#context.now;
    const { record } = entry;
    const state = !isOk ? 'done' : record.isPartial && !message.completes ? 'held' : 'due';
    this.#publish({ ...record, state });
  }

  merge(records: readonly PowerOn[]): void {
    for (const record of records) this.#put(record);
  }

  /** A member or remote node that has joined is evidently powered on, whatever the agent has reported or will report. */
  nodeJoined(node: string): void {
    for (const entry of this.#entries.values()) {
      if (!sameName(entry.record.target, node)) continue;
      entry.hasReturned = true;
      if (entry.record.state === 'failed') this.#put({ ...entry.record, state: 'done' });
    }
  }

  /** Starts, stops and takes over power-ons. Must be called at the end of each step. */
  review(): void {
    let needsTimer = false;
    for (const entry of this.#entries.values()) {
      if (entry.record.state === 'done' && entry.job === undefined) continue;
      this.#settle(entry);
      if (this.#isOrphan(entry)) this.#considerTakeover(entry);
      else entry.orphanedAt = undefined;
      this.#runOrStop(entry);
      needsTimer ||= this.#isOrphan(entry) || entry.record.state === 'held' || this.#awaitsSilence(entry);
    }
    if (!needsTimer || this.#hasTimer) return;
    this.#hasTimer = true;
    this.#context.emit({ type: 'startTimer', id: reviewTimer, delayMs: turnMs });
  }

  /** Returns false if the timer belongs to something else. The review follows at the end of the step. */
  timerExpired(id: string): boolean {
    if (id === reviewTimer) this.#hasTimer = false;
    return id === reviewTimer;
  }

  /** Returns false if the job is not a power-on. */
  jobEnded({ id, outcome, reason }: JobResult): boolean {
    const entry = [...this.#entries.values()].find(({ job }) => job === id);
    if (entry === undefined) return false;
    entry.job = undefined;
    const { record } = entry;
    if (outcome !== 'ok' && (record.isPartial || !entry.hasReturned)) {
      this.#fail(record, reason);
      return true;
    }
    const { target, device } = record;
    // After a takeover, the `off` may never have taken effect.
    const text =
      record.takeovers === 0
        ? `${target} was powered on again by ${device}`
        : `${device} ran its "on" action for ${target}, in case an interrupted fencing had left it off`;
    this.#context.emit({ type: 'report', level: 'info', event: 'fencing.poweredOn', text, fields: { target, device } });
    this.#publish({ ...record, state: 'done' });
    return true;
  }

  #fail(record: PowerOn, reason: string): void {
    const { target, device } = record;
    const text = `${device} could not power ${target} on again after fencing: ${reason}`;
    this.#context.emit({ type: 'report', level: 'warn', event: 'fencing.staysOff', text, fields: { target, device } });
    this.#publish({ ...record, state: 'failed', reason });
  }

  /** Applies the changes that every node derives for itself, from the history and the clock. */
  #settle({ record, earlier }: Entry): void {
    const { operation, target, state } = record;
    if (this.#deliberateSwitches(target).some((id) => !earlier.includes(id))) this.#put({ ...record, state: 'done' });
    else if (state === 'held' && this.#isOutdated(record)) this.#put({ ...record, state: 'done' });
    else if (state === 'held' && this.#context.history.get(operation)?.state === 'ok')
      this.#put({ ...record, state: 'due' });
  }

  /** The ids of the operations that left the target off or on permanently, unlike a reboot. */
  #deliberateSwitches(target: string): readonly string[] {
    return this.#context.history
      .list()
      .filter((event) => event.state === 'ok' && event.action !== 'reboot' && sameName(event.target, target))
      .map(({ id }) => id);
  }

  #isOutdated({ at }: PowerOn): boolean {
    return this.#context.options.wallClock() - at > abandonedAfterMs;
  }

  #isOrphan({ record, isOurs }: Entry): boolean {
    if (record.state !== 'switchingOff' && record.state !== 'due') return false;
    return record.owner === this.#context.self ? !isOurs : !this.#context.isMember(record.owner);
  }

  #considerTakeover(entry: Entry): void {
    const { self, members, now, isQuorate } = this.#context;
    const { record } = entry;
    const { target, isPartial, state, owner } = record;
    if (this.#isOutdated(record)) {
      this.#put({ ...record, state: 'failed', reason: `${owner} was lost, and no other node could take over` });
      return;
    }
    entry.orphanedAt ??= now;
    const turn = members.toSorted(byCodeUnit).indexOf(self);
    const waitMs = (state === 'switchingOff' || owner === self ? uncertainWaitMs : 0) + turn * turnMs;
    if (now - entry.orphanedAt < waitMs || this.#isPaused(record)) return;
    if (!isPartial && this.#context.isAlive(target)) {
      if (now - entry.orphanedAt >= uncertainWaitMs) this.#put({ ...record, state: 'done' });
      return;
    }
    // Without quorum this node would miss a new fencing, and could switch one power supply on before the other is off.
    if (isPartial && (!isQuorate || sameName(target, self))) return;
    const device = this.#catalog.get(record.device);
    if (device?.located === undefined || !device.config.isAllowedHere) return;
    entry.isOurs = true;
    const next = isPartial && state === 'switchingOff' ? 'held' : 'due';
    this.#publish({ ...record, state: next, owner: self, takeovers: record.takeovers + 1 });
  }

  /** Whether the target is being fenced again. An agent that waits for "off" would never see it after an `on`. */
  #isPaused({ id, operation, target }: PowerOn): boolean {
    const { history } = this.#context;
    const isFencing = history
      .pending()
      .filter((event) => event.id !== operation && this.#context.isMember(event.originator))
      .some((event) => event.action !== 'on' && sameName(event.target, target));
    const isSwitchingOff = (other: Entry): boolean =>
      other.record.id !== id &&
      other.record.state === 'switchingOff' &&
      sameName(other.record.target, target) &&
      !this.#isOrphan(other);
    return isFencing || [...this.#entries.values()].some(isSwitchingOff);
  }

  /** Fencing counts only once the target is silent, which a machine that boots within the heartbeat timeout would never be. */
  #awaitsSilence({ record, offAt }: Entry): boolean {
    const { now, goneTimeoutMs } = this.#context;
    return offAt !== undefined && now - offAt < goneTimeoutMs && this.#context.isAlive(record.target);
  }

  #runOrStop(entry: Entry): void {
    const { self, now } = this.#context;
    const { record, job } = entry;
    const isOurTurn = record.state === 'due' && record.owner === self && entry.isOurs;
    if (!isOurTurn || this.#isPaused(record)) {
      entry.job = undefined;
      if (job !== undefined) this.#jobs.abandon(job, now);
      return;
    }
    if (job !== undefined || this.#awaitsSilence(entry)) return;
    const device = this.#catalog.get(record.device);
    const command = device === undefined ? undefined : this.#catalog.command(device, 'on', record.target);
    if (device === undefined || command === undefined) {
      this.#fail(record, `${self} no longer has the device`);
      return;
    }
    // The device may have been reconfigured.
    if (effectOf(device.config, this.#catalog.description(device)) === 'isolation') {
      this.#fail(record, 'that would reconnect a machine that may still be running');
      return;
    }
    if (this.#isOutdated(record)) {
      this.#fail(record, 'it was postponed for too long');
      return;
    }
    const { config } = device;
    this.#jobCount += 1;
    entry.job = `${jobPrefix}${record.id}/${this.#jobCount}`;
    this.#jobs.start(
      {
        id: entry.job,
        device: config.id,
        limit: actionLimit(config),
        command,
        timeoutMs: ownTimeoutMs(config, 'on') ?? Math.max(onTimeoutMs, ownTimeoutMs(config, 'reboot') ?? 0),
        delayMs: 0,
        tries: tries(config, 'on'),
        goodCodes: [0],
        priority: 'low',
      },
      now,
    );
  }

  #publish(change: PowerOn): void {
    const record = { ...change, at: this.#context.options.wallClock() };
    if (this.#put(record)) this.#context.sendRecords(undefined, { powerOns: [record] });
  }

  /** Stores a record unless a later state of it is known. Returns whether it did. */
  #put(record: PowerOn): boolean {
    const entry = this.#entries.get(record.id);
    if (entry !== undefined && !supersedes(record, entry.record)) return false;
    this.#context.hasUnsavedRecords = true;
    if (entry === undefined) {
      const earlier = this.#deliberateSwitches(record.target);
      this.#entries.set(record.id, {
        record,
        earlier,
        isOurs: false,
        hasReturned: false,
        orphanedAt: undefined,
        job: undefined,
      });
      this.#prune();
    } else entry.record = record;
    // The last power supply is off, so the others may be switched on too.
    if (record.state === 'due')
      for (const other of this.all())
        if (other.operation === record.operation && other.state === 'held') this.#put({ ...other, state: 'due' });
    return true;
  }

  #prune(): void {
    const finished = [...this.#entries.values()]
      .filter(({ record, job }) => !isOpen(record) && job === undefined)
      .map(({ record }) => record)
      .toSorted((a, b) => Number(a.state === 'done') - Number(b.state === 'done') || b.at - a.at);
    for (const { id } of finished.slice(recordsMax)) this.#entries.delete(id);
  }
}
