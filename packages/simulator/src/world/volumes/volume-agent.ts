/**
 * `ocf:systole:volume` and its DRBD handlers on one machine. They change the record through the machine's daemon, so a commit
 * is as slow and as uncertain as the cluster makes it. Time passes between each observation and the action that it leads to.
 */
import {
  afterClaim,
  type Cib,
  type Copies,
  type CopiesRequest,
  recordOfSoleCopy,
  replaceAttemptsMax,
  replicationAttribute,
  type SoleCopy,
  soleCopyIn,
  soleCopyOf,
} from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { NodeRequest } from '@systole/node';
import { exitCode } from '@systole/ra';
import { volumeIds } from '../../plan/volumes.ts';
import type { Procedure } from '../daemons/procedure.ts';
import { ACTIVITY_LOG_WRITES, type BackingDisk, blankMetadata } from './backing-disk.ts';
import {
  acknowledgmentAttribute,
  attributeOf,
  copyAttribute,
  evidenceOf,
  ownReport,
  positionOf,
  reportFrom,
  scoreAttribute,
} from './copy-evidence.ts';
import { type DeviceState, downState, type Drbd } from './drbd.ts';
import { isPeerCurrent, type VolumeFacts, type VolumeRules, type VolumeStep } from './volume-rules.ts';

export interface VolumeAgentParts {
  readonly machine: number;
  readonly node: string;
  readonly peer: string;
  readonly drbd: Drbd;
  readonly rules: VolumeRules;
  readonly now: () => number;
  readonly sleep: (minMs: number, maxMs?: number) => Procedure;
  /** Undefined while the daemon is down. */
  readonly cib: () => Cib | undefined;
  readonly ask: (request: NodeRequest) => Procedure<Answer>;
  /** The route for the volume's record. Undefined if it does not answer. */
  readonly copies: (replace?: CopiesRequest['replace']) => Procedure<Copies | undefined>;
  /** The working disk that has this copy. */
  readonly findDisk: (id: string) => BackingDisk | undefined;
  /** The last writes before each loss of the peer, until they have been compared. The list survives a reboot. */
  readonly savedLogs: number[];
  readonly startBackground: (steps: Procedure) => void;
  /** Called with the disk's state at the observation that a report of `in-sync` is based on. */
  readonly reportedInSync: (disk: BackingDisk) => void;
}

const CONNECT_WAIT_MS = 4000;
const SETTLE_WAIT_MS = 15_000;
const CLAIM_WAIT_MS = 30_000;
const LOCK_WAIT_MS = 20_000;
const REATTACH_INTERVAL_MS = 20_000;
const STALL_LIMIT_MS = 60_000;
const STALL_LEAD_MS = 20_000;
const POLL_MS = 200;
const STRANDED_WAIT_MS = 30_000;
const STEPS_PER_MONITOR = 3;

/** The record as it was read, on which a later change is conditional. */
interface Observation extends VolumeFacts {
  readonly record: SoleCopy | undefined;
  readonly witness: number | undefined;
  readonly contents: BackingDisk | undefined;
}

/** Lives for one boot of its machine, like the agent's files in `/run`. */
export class VolumeAgent {
  readonly #parts: VolumeAgentParts;
  #isLocked = false;
  #attached: { readonly id: string; readonly at: number } | undefined;
  #isUnproven = false;
  #hasContinuedAlone = false;
  #isResyncAllowed = false;
  #isPeerStale = false;
  #hasBegunResync = false;
  #isAbandoned = false;
  #acknowledged: string | undefined;
  #sharedPosition: number | undefined;
  #comparison: { isUndisturbed: boolean } | undefined;
  /** The ID of this node's copy, from the parameters of the latest operation. */
  copyId = '';
  /** The parameter `strict`, likewise. */
  isStrict = false;

  constructor(parts: VolumeAgentParts) {
    this.#parts = parts;
  }

  // --- operations ---

  *start(): Procedure {
    if (this.#device === undefined) this.#attach();
    const { now, sleep } = this.#parts;
    let facts = yield* this.#advance();
    for (
      const end = now() + CONNECT_WAIT_MS;
      now() < end && (facts?.disk === 'Consistent' || facts?.verdict === 'wait');
    ) {
      yield* sleep(POLL_MS);
      facts = yield* facts.connection === 'StandAlone' ? this.#advance() : this.#observe();
    }
    yield* this.converge();
  }

  *monitor(): Procedure<number> {
    yield* this.converge();
    const { role, disk, peerDisk } = this.#device ?? downState;
    if (role !== 'Primary') return exitCode.ok;
    if (this.#isAbandoned) return exitCode.failedPromoted;
    return disk === 'UpToDate' || peerDisk === 'UpToDate' ? exitCode.promoted : exitCode.failedPromoted;
  }

  /** What an operation with this exit code prints. */
  reasonFor(code: number): string {
    const isHung = code === exitCode.failedPromoted && this.#isAbandoned;
    return isHung ? 'ocf-exit-reason:the disk does not respond [code=disk-hung]' : '';
  }

  *promote(leaseExpiredOn: readonly string[]): Procedure<boolean> {
    const { drbd, rules, sleep } = this.#parts;
    if (this.#device?.role === 'Primary') return true;
    if (leaseExpiredOn.includes(this.#parts.peer) && this.#device !== undefined) drbd.disconnect(this.#device);
    yield* this.#waitWhile(
      SETTLE_WAIT_MS,
      ({ peerRole, replication }) => peerRole === 'Primary' || replication.startsWith('WF'),
    );
    const facts = yield* this.#observe();
    if (facts === undefined) return false;
    if (!rules.hasCurrentData(facts)) {
      yield* this.#publish(facts);
      return false;
    }
    if (!rules.mayWrite(facts)) return false;
    if (rules.mustClaimForPromotion(facts) && !(yield* this.#locked(this.#claim()))) return false;
    const device = this.#device;
    if (device === undefined) return false;
    if (isPeerCurrent(facts) && device.backing !== undefined) this.#sharedPosition = positionOf(device.backing);
    if (facts.disk !== 'UpToDate' && facts.connection !== 'StandAlone') drbd.disconnect(device);
    while (drbd.isWaitingForPeer(device)) yield* sleep(POLL_MS);
    if (device.connection !== 'Connected' && device.peerDisk === 'DUnknown' && (yield* this.fencePeer()))
      drbd.markPeerOutdated(device);
    return drbd.promote(device, facts.disk === 'Outdated');
  }

  /** The unmount blocks while writes are suspended, or the disk does not respond. */
  *demote(peerWaitMs = STRANDED_WAIT_MS): Procedure<boolean> {
    const [device, { drbd, sleep }] = [this.#device, this.#parts];
    if (device?.role !== 'Primary') return true;
    const isStranded = (): boolean =>
      device.isSuspended &&
      device.connection !== 'Connected' &&
      device.disk !== 'UpToDate' &&
      device.peerDisk !== 'UpToDate';
    for (let waitedMs = 0; isStranded(); waitedMs += POLL_MS) {
      if (waitedMs >= peerWaitMs) return false;
      yield* sleep(POLL_MS);
    }
    if (this.#isAbandoned && drbd.isStalled(device) && isPeerCurrent(device)) return false;
    if (device.isSuspended) yield* this.#convergeWithoutService();
    this.#comparison = undefined;
    while (device.isSuspended || drbd.isWaitingForPeer(device) || drbd.isStalled(device)) yield* sleep(POLL_MS);
    device.role = 'Secondary';
    return true;
  }

  *stop(): Procedure<boolean> {
    if (!(yield* this.demote(0))) return false;
    this.#comparison = undefined;
    const state = this.#device ?? downState;
    if (isPeerCurrent(state)) yield* this.#locked(this.#release());
    else if (state.disk === 'UpToDate' && (state.peerDisk === 'Outdated' || state.peerDisk === 'Inconsistent'))
      yield* this.#locked(this.#claim());
    yield* this.#takeDown();
    this.#attached = undefined;
    yield* this.#setAttributes(null, null);
    yield* this.#setCopyReport(null);
    return true;
  }

  *converge(): Procedure {
    const device = this.#device;
    if (device?.backing !== undefined && isPeerCurrent(device))
      this.#sharedPosition = device.role === 'Primary' ? positionOf(device.backing) : undefined;
    if (device !== undefined) this.#followResync(device);
    if (device?.disk === 'UpToDate' && isPeerCurrent(device)) this.#isPeerStale = false;
    if (
      device?.disk === 'UpToDate' &&
      device.role === 'Primary' &&
      !device.isSuspended &&
      device.connection !== 'Connected'
    )
      this.#isPeerStale = true;
    const facts = yield* this.#advance();
    if (facts === undefined) return;
    if (this.#device?.isPortBlocked === true) yield* this.#locked(this.#unblockPortIfSafe());
    this.#isAbandoned = this.#parts.rules.mustAbandonDisk(facts);
    yield* this.#publish(facts);
  }

  *#convergeWithoutService(): Procedure {
    this.isStrict = false;
    yield* this.converge();
  }

  // --- handlers ---

  *fencePeer(): Procedure<boolean> {
    const { now, sleep } = this.#parts;
    for (const deadline = now() + CLAIM_WAIT_MS; now() < deadline; yield* sleep(300)) {
      const outcome = yield* this.#locked(this.#claimForWrites());
      if (outcome !== false)
        return outcome === true && this.#parts.rules.mayWrite({ ...downState, isStrict: this.isStrict });
    }
    return false;
  }

  *beforeResyncSource(): Procedure<boolean> {
    if (this.#comparison !== undefined) this.#comparison.isUndisturbed = false;
    const isRecorded = yield* this.#locked(this.#claimIf(({ isUnproven }) => isUnproven !== true));
    if (!isRecorded || this.#device?.backing === undefined) return false;
    this.#isPeerStale = false;
    this.#saveWritesSinceResync();
    this.#hasBegunResync = true;
    return true;
  }

  *beforeResyncTarget(): Procedure<boolean> {
    yield* this.#parts.sleep(5, 80);
    const isAllowed = this.#isResyncAllowed;
    this.#isResyncAllowed = false;
    return isAllowed || this.#device?.disk === 'Inconsistent';
  }

  // --- whether the copy is the one that left ---

  /** Adds the verdict, and publishes this copy's report. */
  *#assess(facts: Observation): Procedure<Observation> {
    const { rules, cib, peer, machine } = this.#parts;
    const { role, disk, connection, replication, contents } = facts;
    const evidence = evidenceOf(contents);
    if (rules.mayAcknowledgeClaim(facts)) this.#acknowledged = facts.record?.claim;
    const isJudged = connection !== 'Connected' && role !== 'Primary' && disk !== 'Diskless';
    if (replication === 'Established') this.#isResyncAllowed = this.#hasContinuedAlone = false;
    if (isJudged && disk === 'Consistent' && contents?.base !== undefined) this.#hasContinuedAlone = true;
    if (!(yield* this.#setCopyReport(ownReport(facts, evidence))) || !isJudged) return facts;
    const known = { ...facts, isUnproven: this.#isUnproven, hasContinuedAlone: this.#hasContinuedAlone };
    const report = reportFrom(cib(), peer);
    const verdict = rules.judgeCopy({ ...known, ...evidence, isSecond: machine === 2, peer: report });
    this.#isResyncAllowed = verdict === 'connect';
    if (verdict === 'connect') this.#isUnproven = false;
    const isPeerServing = ['primary', 'connected'].includes(report?.state ?? '');
    const judged = {
      ...known,
      verdict,
      isPeerServing,
      isPeerSilent: report === undefined,
      isUnproven: this.#isUnproven,
    };
    yield* this.#setCopyReport(ownReport(judged, evidence));
    return judged;
  }

  *#setCopyReport(report: string | null): Procedure<boolean> {
    const { cib, node, ask } = this.#parts;
    const values = { [acknowledgmentAttribute]: report && (this.#acknowledged ?? '-'), [copyAttribute]: report };
    if (Object.entries(values).every(([name, value]) => attributeOf(cib(), node, name) === value)) return true;
    return (yield* ask({ type: 'setAttributes', node, values })).ok;
  }

  *#unblockPortIfSafe(): Procedure {
    const { cib, peer, rules } = this.#parts;
    const facts = yield* this.#observe();
    if (facts === undefined || this.#device === undefined) return;
    const isUnacknowledged = attributeOf(cib(), peer, acknowledgmentAttribute) !== facts.record?.claim;
    if (!rules.mustBlockPort({ ...facts, isUnacknowledged })) this.#device.isPortBlocked = false;
  }

  #followResync(device: DeviceState): void {
    if (isPeerCurrent(device)) this.#hasBegunResync = false;
    else if (this.#parts.rules.hasLostTarget(device)) {
      if (device.peerDisk === 'Inconsistent') this.#hasBegunResync = false;
      this.#saveWritesSinceResync();
    }
  }

  #saveWritesSinceResync(): void {
    const backing = this.#device?.backing;
    if (this.#hasBegunResync && backing !== undefined) this.#parts.savedLogs.push(backing.lastWrite);
    this.#hasBegunResync = false;
  }

  /** Compares the saved activity logs' extents, and overwrites a peer that lacks any of their writes. */
  *#compareRecentWrites(): Procedure {
    const { drbd, sleep, savedLogs } = this.#parts;
    const comparison = { isUndisturbed: true };
    this.#comparison = comparison;
    yield* sleep(100, 3000);
    if (this.#comparison !== comparison) return;
    this.#comparison = undefined;
    const device = this.#device;
    const other = device && drbd.peerDiskOf(device);
    if (device?.disk !== 'UpToDate' || other === undefined || !isPeerCurrent(device) || !comparison.isUndisturbed)
      return;
    const { gap } = other;
    if (gap !== undefined && savedLogs.some((last) => gap.first <= last && gap.last > last - ACTIVITY_LOG_WRITES))
      drbd.invalidatePeer(device);
    savedLogs.length = 0;
  }

  #reset(): void {
    const { drbd, machine } = this.#parts;
    const device = this.#device;
    if (device?.backing === undefined || device.connection === 'Connected') return;
    drbd.down(machine);
    Object.assign(device.backing, blankMetadata);
    this.#attach();
  }

  #setWithheld(isWithheld: boolean): void {
    const [device, { drbd, machine }] = [this.#device, this.#parts];
    if (device?.backing === undefined) return;
    drbd.disconnect(device);
    if (device.disk !== 'Outdated') return;
    drbd.down(machine);
    device.backing.isWithheld = isWithheld;
    this.#attach();
  }

  // --- steps ---

  get #device(): ReturnType<Drbd['on']> {
    return this.#parts.drbd.on(this.#parts.machine);
  }

  #attach(): void {
    const { drbd, machine, findDisk, now } = this.#parts;
    const disk = findDisk(this.copyId);
    this.#attached = { id: this.copyId, at: now() };
    this.#isUnproven = true;
    this.#hasContinuedAlone = this.#isResyncAllowed = false;
    this.#sharedPosition = undefined;
    if (disk !== undefined) drbd.up(machine, disk);
  }

  /** A secondary that DRBD has outdated on its way out records the primary. */
  *#takeDown(): Procedure {
    const device = this.#device;
    const wasInSync = device?.disk === 'UpToDate' && isPeerCurrent(device);
    if (this.isStrict && device?.peerRole === 'Primary') this.#parts.drbd.disconnect(device);
    this.#parts.drbd.down(this.#parts.machine);
    if (!wasInSync || device.disk !== 'Outdated') return;
    const record = this.#recordFor(undefined, this.#parts.peer, false, evidenceOf(device.backing).position);
    yield* this.#locked(this.#replace(undefined, record));
  }

  /** Takes a few different steps. Returns the facts after them, unless the daemon does not respond. */
  *#advance(): Procedure<Observation | undefined> {
    const taken = new Set<VolumeStep>();
    for (;;) {
      const observed = yield* this.#observe();
      const facts = observed && (yield* this.#assess(observed));
      const step = facts && this.#parts.rules.chooseStep(facts);
      if (step === undefined || step === 'grow' || taken.has(step) || taken.size === STEPS_PER_MONITOR) return facts;
      taken.add(step);
      yield* this.#take(step);
    }
  }

  *#take(step: Exclude<VolumeStep, 'grow'>): Procedure {
    const { drbd, now } = this.#parts;
    const device = this.#device;
    if (step === 'release') yield* this.#locked(this.#release());
    else if (step === 'reattach') {
      yield* this.#takeDown();
      const { id, at = -Infinity } = this.#attached ?? {};
      if (id !== this.copyId || now() - at >= REATTACH_INTERVAL_MS) this.#attach();
    } else if (device === undefined) return;
    else if (step === 'outdate' || step === 'yield') drbd.outdate(device);
    else if (step === 'disconnect' || step === 'repair') drbd.disconnect(device);
    else if (step === 'suspend') device.isSuspended = true;
    else if (step === 'withhold' || step === 'restore') this.#setWithheld(step === 'withhold');
    else if (step === 'reset') this.#reset();
    else if (step === 'confirm') this.#parts.startBackground(this.#compareRecentWrites());
    else if (step === 'connect' || step === 'connect_discarding') drbd.connect(device, step !== 'connect');
    else if ((yield* this.#locked(this.#claim())) && step === 'claim_and_resume') drbd.resume(device);
  }

  *#waitWhile(limitMs: number, isWaiting: (state: typeof downState) => boolean): Procedure {
    const { now, sleep } = this.#parts;
    for (const end = now() + limitMs; now() < end && isWaiting(this.#device ?? downState);) yield* sleep(POLL_MS);
  }

  /** Undefined if the daemon does not respond. */
  *#observe(): Procedure<Observation | undefined> {
    const { cib: read, node, sleep } = this.#parts;
    const cib = read();
    yield* sleep(5, 80);
    const backing = this.#device?.backing;
    const state = {
      ...(this.#device ?? downState),
      contents: backing && { ...backing },
      isUnproven: this.#isUnproven,
      hasContinuedAlone: this.#hasContinuedAlone,
      hasSharedPosition: this.#sharedPosition !== undefined,
      isUnconfirmed: this.#parts.savedLogs.length > 0,
      isPeerStale: this.#isPeerStale,
      isWithheld: backing?.isWithheld === true,
      isStrict: this.isStrict,
      isHungAlone:
        this.#device !== undefined && this.#parts.drbd.isHungAlone(this.#device, STALL_LIMIT_MS, STALL_LEAD_MS),
      isComparing: this.#comparison !== undefined,
    };
    yield* sleep(5, 80);
    if (cib === undefined) return undefined;
    const record = soleCopyOf(cib, volumeIds);
    const holder = record === undefined ? 'none' : record.node === node ? 'self' : 'peer';
    const { isForced = false, witness } = record ?? {};
    const isReplaced = (this.#attached?.id ?? this.copyId) !== this.copyId;
    return { ...state, verdict: undefined, holder, record, witness, isForced, isReplaced };
  }

  *#publish(facts: Observation): Procedure {
    if (reportOf(facts) === 'in-sync' && facts.contents !== undefined) this.#parts.reportedInSync(facts.contents);
    yield* this.#setAttributes(this.#parts.rules.mayBePrimary(facts) ? '100' : '-INFINITY', reportOf(facts));
  }

  *#setAttributes(score: string | null, report: string | null): Procedure {
    const values = { [scoreAttribute]: score, [replicationAttribute(volumeIds.primitive)]: report };
    yield* this.#parts.ask({ type: 'setAttributes', node: this.#parts.node, values });
  }

  // --- the record ---

  *#locked<Result>(steps: Procedure<Result>): Procedure<Result | false> {
    const { now, sleep } = this.#parts;
    const end = now() + LOCK_WAIT_MS;
    while (this.#isLocked && now() < end) yield* sleep(50);
    if (this.#isLocked) return false;
    this.#isLocked = true;
    try {
      return yield* steps;
    } finally {
      this.#isLocked = false;
    }
  }

  #claim(): Procedure<boolean> {
    return this.#claimIf((facts) => this.#parts.rules.hasCurrentData(facts));
  }

  *#claimIf(isAllowed: (facts: VolumeFacts) => boolean): Procedure<boolean> {
    const facts = yield* this.#observe();
    return facts !== undefined && isAllowed(facts) && (yield* this.#writeClaim(facts));
  }

  *#claimForWrites(): Procedure<boolean | 'refused'> {
    const facts = yield* this.#observe();
    if (facts === undefined) return false;
    if (!this.#parts.rules.hasCurrentData(facts) || facts.connection === 'Connected') return 'refused';
    return yield* this.#writeClaim(facts);
  }

  /** Each claim has a new ID, so a release that is still in flight no longer matches. */
  #recordFor(
    before: SoleCopy | undefined,
    node: string,
    isForced: boolean,
    witness: number | undefined,
  ): SoleCopy | undefined {
    const { now, machine } = this.#parts;
    const claim = { node, claim: `${machine}a${now()}`, isForced, ...(witness !== undefined && { witness }) };
    return afterClaim(before, claim, Math.floor(now() / 1000));
  }

  *#writeClaim(facts: Observation): Procedure<boolean> {
    const { record, isForced, disk, peerDisk } = facts;
    const { node, peer, copies, savedLogs } = this.#parts;
    const bindsPeer = (answer: Copies | undefined): boolean => answer?.unbound.includes(peer) === false;
    this.#isPeerStale = true;
    const claim = this.#recordFor(record, node, isForced && disk !== 'UpToDate', this.#chooseWitness(facts));
    if (claim === undefined || !bindsPeer(yield* copies()) || !bindsPeer(yield* this.#replace(record, claim)))
      return false;
    const backing = this.#device?.backing;
    if (this.#sharedPosition !== undefined && peerDisk !== 'UpToDate' && backing !== undefined)
      savedLogs.push(backing.lastWrite);
    this.#sharedPosition = undefined;
    if (!this.isStrict && this.#device !== undefined && this.#device.connection !== 'Connected')
      this.#device.isPortBlocked = true;
    return true;
  }

  /** A position that both copies have reached. */
  #chooseWitness({ role, holder, peerDisk, isSuspended, witness, contents }: Observation): number | undefined {
    if (peerDisk === 'Outdated' && this.#sharedPosition !== undefined) return this.#sharedPosition;
    const hasNotWritten = role === 'Secondary' || (isSuspended && this.#sharedPosition === undefined);
    return holder === 'none' && hasNotWritten ? evidenceOf(contents).position : (this.#sharedPosition ?? witness);
  }

  *#release(): Procedure {
    const facts = yield* this.#observe();
    if (facts !== undefined && this.#parts.rules.mayRelease(facts)) yield* this.#replace(facts.record, undefined);
  }

  /** Like `systole-copies`, it tries again after a conflict with another change, while the record is still the expected one. */
  *#replace(expected: SoleCopy | undefined, wanted: SoleCopy | undefined): Procedure<Copies | undefined> {
    const replace = { expected: recordOfSoleCopy(expected), record: recordOfSoleCopy(wanted) };
    for (let attempt = 0; attempt < replaceAttemptsMax; attempt++) {
      const answer = yield* this.#parts.copies(replace);
      if (answer?.hasConflict !== true) return answer;
      if (soleCopyIn(answer.record)?.claim !== expected?.claim) break;
    }
    return undefined;
  }
}

/** The attribute `replication-PRIMITIVE`. */
function reportOf({ role, disk, connection, replication, holder, isUnproven }: VolumeFacts): string | null {
  if (disk === 'Diskless') return 'broken: the disk has failed [code=disk-failed]';
  if (role === 'Primary') return null;
  if (connection !== 'Connected')
    return `broken: not connected [code=${disk === 'Inconsistent' ? 'incomplete,' : ''}disconnected]`;
  if (disk === 'Inconsistent' && replication === 'Established') return 'broken: incomplete [code=incomplete]';
  if (disk !== 'UpToDate') return 'catching-up: resynchronizing [code=incomplete]';
  return holder === 'peer' || isUnproven === true ? 'catching-up: unconfirmed [code=unconfirmed]' : 'in-sync';
}
