/**
 * `ocf:systole:volume` and its DRBD handlers on one machine. They change the record through the machine's daemon, so a commit
 * is as slow and as uncertain as the cluster makes it. Time passes between each observation and the action that it leads to.
 */
import {
  type Cib,
  type Constraint,
  diff,
  replicationAttribute,
  soleCopyId,
  soleCopyOf,
  soleCopyRecord,
} from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { NodeRequest } from '@systole/node';
import { exitCode } from '@systole/ra';
import { volumeIds } from '../../plan/volumes.ts';
import type { Procedure } from '../daemons/procedure.ts';
import { type BackingDisk, downState, type Drbd } from './drbd.ts';
import { isPeerCurrent, type VolumeFacts, type VolumeRules, type VolumeStep } from './volume-rules.ts';

export interface VolumeAgentParts {
  readonly machine: number;
  readonly node: string;
  readonly drbd: Drbd;
  readonly rules: VolumeRules;
  readonly now: () => number;
  readonly sleep: (minMs: number, maxMs?: number) => Procedure;
  /** Undefined while the daemon is down. */
  readonly cib: () => Cib | undefined;
  readonly ask: (request: NodeRequest) => Procedure<Answer>;
  /** Whether the peer must obey the record. If both sides of a split can have quorum, it must be a member, fenced or shut down. */
  readonly isPeerBound: () => boolean;
  /** The working disk that has this copy. */
  readonly findDisk: (id: string) => BackingDisk | undefined;
}

const CONNECT_WAIT_MS = 4000;
const SETTLE_WAIT_MS = 15_000;
const CLAIM_WAIT_MS = 30_000;
const LOCK_WAIT_MS = 20_000;
const REATTACH_INTERVAL_MS = 20_000;
const POLL_MS = 200;

/** The record as it was read, on which a later change is conditional. */
interface Observation extends VolumeFacts {
  readonly record: Constraint | undefined;
}

const recordIn = ({ configuration }: Cib): Constraint | undefined =>
  configuration.constraints.find(({ id }) => id === soleCopyId(volumeIds.name));

/** Lives for one boot of its machine, like the agent's files in `/run`. */
export class VolumeAgent {
  readonly #parts: VolumeAgentParts;
  #isLocked = false;
  #attached: { readonly id: string; readonly at: number } | undefined;
  /** The ID of this node's copy, from the parameters of the latest operation. */
  copyId = '';

  constructor(parts: VolumeAgentParts) {
    this.#parts = parts;
  }

  // --- operations ---

  *start(): Procedure {
    if (this.#device === undefined) this.#attach();
    yield* this.#waitWhile(
      CONNECT_WAIT_MS,
      ({ disk, connection }) => disk === 'Consistent' && connection !== 'StandAlone',
    );
    yield* this.converge();
  }

  *monitor(): Procedure<number> {
    yield* this.converge();
    const { role, disk, peerDisk } = this.#device ?? downState;
    if (role !== 'Primary') return exitCode.ok;
    return disk === 'UpToDate' || peerDisk === 'UpToDate' ? exitCode.promoted : exitCode.failedPromoted;
  }

  *promote(): Procedure<boolean> {
    const { drbd, rules, sleep } = this.#parts;
    if (this.#device?.role === 'Primary') return true;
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
    if (rules.mustClaimForPromotion(facts) && !(yield* this.#locked(this.#claim()))) return false;
    const device = this.#device;
    if (device === undefined) return false;
    if (facts.disk !== 'UpToDate' && facts.connection !== 'StandAlone') drbd.disconnect(device);
    while (drbd.isWaitingForPeer(device)) yield* sleep(POLL_MS);
    if (device.connection !== 'Connected' && device.peerDisk === 'DUnknown' && (yield* this.fencePeer()))
      drbd.markPeerOutdated(device);
    return drbd.promote(device, facts.disk === 'Outdated');
  }

  /** The unmount blocks while writes are suspended. */
  *demote(): Procedure {
    const device = this.#device;
    if (device?.role !== 'Primary') return;
    if (device.isSuspended) yield* this.converge();
    while (device.isSuspended || this.#parts.drbd.isWaitingForPeer(device)) yield* this.#parts.sleep(POLL_MS);
    device.role = 'Secondary';
  }

  *stop(): Procedure {
    yield* this.demote();
    if (isPeerCurrent(this.#device ?? downState)) yield* this.#locked(this.#release());
    this.#parts.drbd.down(this.#parts.machine);
    this.#attached = undefined;
    yield* this.#setAttributes(null, null);
  }

  *converge(): Procedure {
    let facts = yield* this.#observe();
    const step = facts && this.#parts.rules.chooseStep(facts);
    if (step !== undefined && step !== 'grow') {
      yield* this.#take(step);
      facts = yield* this.#observe();
    }
    if (facts !== undefined) yield* this.#publish(facts);
  }

  // --- handlers ---

  *fencePeer(): Procedure<boolean> {
    const { now, sleep } = this.#parts;
    for (const deadline = now() + CLAIM_WAIT_MS; now() < deadline; yield* sleep(300)) {
      const outcome = yield* this.#locked(this.#claimForWrites());
      if (outcome !== false) return outcome === true;
    }
    return false;
  }

  *beforeResyncSource(): Procedure<boolean> {
    return yield* this.#locked(this.#claimIf(() => true));
  }

  // --- steps ---

  get #device(): ReturnType<Drbd['on']> {
    return this.#parts.drbd.on(this.#parts.machine);
  }

  #attach(): void {
    const { drbd, machine, findDisk, now } = this.#parts;
    const disk = findDisk(this.copyId);
    this.#attached = { id: this.copyId, at: now() };
    if (disk !== undefined) drbd.up(machine, disk);
  }

  *#take(step: Exclude<VolumeStep, 'grow'>): Procedure {
    const { drbd, machine, now } = this.#parts;
    const device = this.#device;
    if (step === 'release') yield* this.#locked(this.#release());
    else if (step === 'reattach') {
      drbd.down(machine);
      const { id, at = -Infinity } = this.#attached ?? {};
      if (id !== this.copyId || now() - at >= REATTACH_INTERVAL_MS) this.#attach();
    } else if (device === undefined) return;
    else if (step === 'outdate') drbd.outdate(device);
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
    const state = { ...(this.#device ?? downState) };
    yield* sleep(5, 80);
    if (cib === undefined) return undefined;
    const sole = soleCopyOf(cib.configuration, volumeIds);
    const holder = sole === undefined ? 'none' : sole === node ? 'self' : 'peer';
    const record = recordIn(cib);
    const isForced = record?.kind === 'location' && /-(?:created$|forced)/u.test(record.rules[0]?.id ?? '');
    return {
      ...state,
      verdict: 'connect',
      holder,
      record,
      isForced,
      isReplaced: (this.#attached?.id ?? this.copyId) !== this.copyId,
    };
  }

  *#publish(facts: VolumeFacts): Procedure {
    yield* this.#setAttributes(this.#parts.rules.mayBePrimary(facts) ? '100' : '-INFINITY', reportOf(facts));
  }

  *#setAttributes(score: string | null, report: string | null): Procedure {
    const values = { [`master-${volumeIds.primitive}`]: score, [replicationAttribute(volumeIds.primitive)]: report };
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

  /** Each claim has a new rule ID, so a release that is still in flight no longer matches. */
  *#writeClaim({ holder, record, isForced, disk }: Observation): Procedure<boolean> {
    const { node, now, isPeerBound } = this.#parts;
    const claim = soleCopyRecord(volumeIds, node, 'created');
    const mark = isForced && disk !== 'UpToDate' ? 'forced' : '';
    const rules = claim.rules.map((rule) => ({ ...rule, id: `${claim.id}-${mark}${node}-${now()}` }));
    return holder !== 'peer' && isPeerBound() && (yield* this.#replace(record, { ...claim, rules })) && isPeerBound();
  }

  *#release(): Procedure {
    const facts = yield* this.#observe();
    if (facts !== undefined && this.#parts.rules.mayRelease(facts)) yield* this.#replace(facts.record, undefined);
  }

  *#replace(expected: Constraint | undefined, wanted: Constraint | undefined): Procedure<boolean> {
    const cib = this.#parts.cib();
    if (cib === undefined) return false;
    const current = recordIn(cib);
    if (JSON.stringify(current) !== JSON.stringify(expected)) return false;
    const all = cib.configuration.constraints;
    const kept = current === undefined ? [...all, wanted] : all.map((one) => (one === current ? wanted : one));
    const constraints = kept.filter((one) => one !== undefined);
    const change = diff(cib, { ...cib, configuration: { ...cib.configuration, constraints } });
    const command = `cibadmin --${current === undefined ? 'create' : wanted === undefined ? 'delete' : 'replace'}`;
    return (yield* this.#parts.ask({ type: 'change', change, user: 'root', command })).ok;
  }
}

/** The attribute `replication-PRIMITIVE`. */
function reportOf({ role, disk, connection, replication, holder }: VolumeFacts): string | null {
  if (disk === 'Diskless') return 'broken: the disk has failed';
  if (role === 'Primary') return null;
  if (connection !== 'Connected') return 'broken: not connected';
  if (disk === 'Inconsistent' && replication === 'Established') return 'broken: incomplete';
  return disk === 'UpToDate' && holder !== 'peer' ? 'in-sync' : 'catching-up';
}
