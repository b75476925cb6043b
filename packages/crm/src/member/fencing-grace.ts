/**
 * The grace period of lost nodes (`fencing-grace`): a node that is only paused may return without being fenced.
 *
 * Every member times each absence on its own monotonic clock, so a new DC continues with the remaining time, and a member
 * without quorum knows how long to postpone `no-quorum-policy`. A period ends when the node has rejoined, when it is
 * fenced, when a fence device reports that it is off, or when the time is up. `dc/grace-plan.ts` decides what the DC does
 * in the meantime.
 *
 * A node whose heartbeats resume shortly before the time is up gets `rejoinMaxMs` from then on, so that the outage alone
 * has to fit into the period. That happens once: the period ends if the heartbeats stop again.
 *
 * A restarted daemon rejoins only after it has probed its resources. While it is in the view, its period lasts `probingMaxMs`, so that
 * the number of resources does not decide whether the node is fenced.
 */
import {
  type Cib,
  failCountName,
  fencingGraceMs,
  machineName,
  type NodeState,
  probingMaxMs,
  quorumWaitMaxMs,
  rejoinMaxMs,
  reportedWatchdogMs,
  watchdogTimeoutMs,
} from '@systole/cib';
import { elapsed, type Instant, later } from '@systole/kernel';
import type { CrmOptions, ViewMember } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import { report } from '../contract/reports.ts';
import { isKnownRun, isLost, nodeState, transientAttributes } from '../status/node-state.ts';
import { type Instance, type Permits, StartPermits } from './start-permits.ts';

/** This timer needs no handler, because deadlines are checked at the end of every step. */
const graceTimer = 'crm.grace';

/** A lost node that is not fenced yet. */
export interface GracePeriod {
  readonly node: string;
  readonly since: Instant;
  readonly until: Instant;
  readonly isRemote: boolean;
  /** The node's transient attributes when it was last a member. The status drops them when a node is lost. */
  readonly attributes: NodeState['transientAttributes'];
}

/** A grace period, with what may be started during it. */
export interface PlannedAbsence extends GracePeriod {
  readonly permits: Permits;
}

export interface QuorumWait {
  readonly until: Instant;
  readonly reason: string;
}

interface Absence {
  readonly since: Instant;
  /** Undefined once the grace period has ended, or if there was none. */
  period: GracePeriod | undefined;
  hadGrace: boolean;
  isOff: boolean;
}

export interface FencingGraceParts {
  readonly options: Pick<CrmOptions, 'self' | 'watchdogMs'>;
  readonly context: CrmContext;
  readonly isDc: () => boolean;
  /** The members of the current view. */
  readonly members: () => readonly ViewMember[];
}

export class FencingGrace {
  readonly permits = new StartPermits();
  readonly #parts: FencingGraceParts;
  readonly #absences = new Map<string, Absence>();
  readonly #attributes = new Map<string, NodeState['transientAttributes']>();
  /** The nodes whose heartbeats are arriving, and since when. */
  #heardSince: ReadonlyMap<string, Instant> = new Map();
  /** The CIB that `#absences` reflects. */
  #seen: Cib | undefined;
  /** The CIB when quorum was last held; undefined once it has been lost. */
  #quorateCib: Cib | undefined;
  /**
   * When quorum was lost although no member had left, because a quorum device's lease expired (during a pause, for
   * example).
   */
  #voteLostAt: Instant | undefined;
  /** Why periods have ended since `takeEnded` was last called. */
  #ended: string[] = [];
  #timerAt: Instant | undefined;
  #watched = '';

  constructor(parts: FencingGraceParts) {
    this.#parts = parts;
  }

  /** The grace periods that are running. */
  get periods(): readonly GracePeriod[] {
    return [...this.#absences.values()].flatMap(({ period }) =>
      period === undefined ? [] : { ...period, until: this.#deadline(period) },
    );
  }

  #deadline(period: GracePeriod): Instant {
    const { members, context } = this.#parts;
    const isProbing = members().some(
      ({ name, incarnation }) => name === period.node && !isKnownRun(context.cib(), name, incarnation),
    );
    return Math.max(this.#returnDeadline(period), later(period.since, isProbing ? probingMaxMs : 0)) as Instant;
  }

  #returnDeadline({ node, since, until }: GracePeriod): Instant {
    const heardSince = this.#heardSince.get(node);
    if (heardSince === undefined || heardSince < since || heardSince > until) return until;
    return Math.max(until, later(heardSince, rejoinMaxMs)) as Instant;
  }

  heard(nodes: readonly string[]): void {
    const { now } = this.#parts.context;
    this.#heardSince = new Map(nodes.map((node) => [node, this.#heardSince.get(node) ?? now]));
  }

  /** The periods that the DC plans with. A partition without quorum fences nothing, and plans with the real status. */
  forPlanning(): readonly PlannedAbsence[] {
    this.#follow();
    const { ignoresQuorum, quorum } = this.#parts.context;
    return quorum() === 'held' || ignoresQuorum()
      ? this.periods.map((period) => ({ ...period, permits: this.permits.of(period.node) }))
      : [];
  }

  /**
   * Until when a partition without quorum postpones `no-quorum-policy`; undefined if it does not. This is safe because the
   * other side starts nothing before it has fenced. A node with a watchdog keeps part of the timeout to stop its resources.
   */
  quorumWait(): QuorumWait | undefined {
    this.#follow();
    const { options, context } = this.#parts;
    const { configuration, status } = context.cib();
    if (this.#absences.size === 0 && this.#voteLostAt === undefined) return undefined;
    if (context.ignoresQuorum() || context.isSuperseded()) return undefined;
    if (status.nodes.some((state) => transientAttributes(state).has('shutdown'))) return undefined;
    const waits = [...this.#absences.values()].flatMap(({ period }) =>
      period === undefined || period.isRemote
        ? []
        : { since: period.since, until: this.#returnDeadline(period), reason: `${period.node} may only be paused` },
    );
    const since = this.#voteLostAt;
    if (since !== undefined)
      waits.push({ since, until: later(since, fencingGraceMs(configuration)), reason: 'quorum may return' });
    const { watchdogMs = 0 } = options;
    const limitMs = watchdogMs === 0 ? Infinity : quorumWaitMaxMs(watchdogMs);
    return waits
      .map((wait) => ({ ...wait, until: later(wait.since, Math.min(limitMs, elapsed(wait.since, wait.until))) }))
      .filter(({ until }) => until > context.now)
      .toSorted((a, b) => b.until - a.until)[0];
  }

  /** How the grace period changes the fencing request for a node. */
  fenceOptions(node: string): { readonly delayMs?: -1; readonly countsSilence?: true } {
    const absence = this.#absences.get(node);
    if (absence?.hadGrace !== true) return {};
    // Delays decide which side wins a fence race, and a machine that is off is not in one.
    return { countsSilence: true, ...(absence.isOff ? { delayMs: -1 } : {}) };
  }

  /** Called before a result is applied that only the members of this view have received. */
  operationEnding(instance: Instance): void {
    this.#follow();
    this.permits.observe(this.#parts.context.cib(), this.#lostMembers, instance);
  }

  get #lostMembers(): readonly string[] {
    return this.periods.filter(({ isRemote }) => !isRemote).map(({ node }) => node);
  }

  poweredOff(node: string, devices: readonly string[]): void {
    const absence = this.#absences.get(node);
    if (absence?.period === undefined) return;
    absence.isOff = true;
    this.#end(absence, `${node} is powered off according to ${devices.join(', ')}`);
  }

  /** Ends the grace period of a node that must be fenced for a reason other than its absence. */
  cancel(node: string): void {
    const absence = this.#absences.get(node);
    if (absence !== undefined) this.#end(absence, `${node} must be fenced even if it returns`);
  }

  /** To be called at the end of each step. Returns why periods have ended while their nodes are still lost. */
  takeEnded(): readonly string[] {
    this.#follow();
    const isWaiting = this.#absences.size > 0 || this.#voteLostAt !== undefined;
    if (!isWaiting && this.#timerAt === undefined && this.#watched === '') return [];
    const { now } = this.#parts.context;
    for (const [node, absence] of this.#absences) {
      if (absence.period !== undefined && this.#deadline(absence.period) <= now)
        this.#end(absence, `${node} did not return within the fencing grace period`);
    }
    this.#setTimer();
    this.#watchPower();
    return this.#ended.splice(0);
  }

  #end(absence: Absence, reason: string): void {
    if (absence.period === undefined) return;
    this.#parts.context.emit(report('warn', 'grace.ended', reason, { node: absence.period.node }));
    absence.period = undefined;
    this.#ended.push(reason);
  }

  /** Brings the absences up to date with the CIB. */
  #follow(): void {
    const { options, context } = this.#parts;
    const cib = context.cib();
    this.#followQuorum(cib);
    if (cib === this.#seen) return;
    this.#seen = cib;
    const absent = new Set<string>();
    for (const state of cib.status.nodes) {
      const node = state.name ?? state.id;
      if (state.inCluster === 'true' && state.isRemote !== true) this.#attributes.set(node, state.transientAttributes);
      if (node === options.self || !isAbsent(cib, state)) continue;
      absent.add(node);
      this.#update(node, state, cib);
    }
    for (const [node, { period }] of this.#absences) {
      if (absent.has(node)) continue;
      this.#absences.delete(node);
      if (period === undefined || nodeState(cib, node)?.inCluster !== 'true') continue;
      const text = `${node} returned after ${seconds(elapsed(period.since, context.now))} and is not fenced`;
      context.emit(report('info', 'grace.returned', text, { node }));
    }
    this.permits.observe(cib, this.#lostMembers);
  }

  #followQuorum(cib: Cib): void {
    const { quorum, now } = this.#parts.context;
    if (quorum() === 'held') {
      this.#quorateCib = cib;
      this.#voteLostAt = undefined;
    } else if (quorum() === 'lost' && this.#quorateCib !== undefined) {
      const members = this.#quorateCib.status.nodes.filter((one) => one.inCluster === 'true' && one.isRemote !== true);
      if (members.every(({ id, name = id }) => nodeState(cib, name)?.inCluster === 'true')) this.#voteLostAt = now;
      this.#quorateCib = undefined;
    }
  }

  /** A running period follows changes of the configuration. One that has ended does not start again. */
  #update(node: string, state: NodeState, cib: Cib): void {
    const { context } = this.#parts;
    const known = this.#absences.get(node);
    if (known !== undefined && known.period === undefined) return;
    const absence = known ?? { since: context.now, period: undefined, hadGrace: false, isOff: false };
    this.#absences.set(node, absence);
    const graceMs = this.#graceMs(cib, state);
    if (known === undefined && graceMs === 0) return;
    const { since } = absence;
    const isRemote = state.isRemote === true;
    const attributes = this.#attributes.get(node) ?? [];
    absence.period = { node, since, until: later(since, graceMs), isRemote, attributes };
    if (known !== undefined) return;
    absence.hadGrace = true;
    const text = `waiting up to ${seconds(graceMs)} for ${node} to return, unless it is powered off (fencing-grace)`;
    context.emit(report('warn', 'grace.started', text, { node, graceMs }));
    if (!isRemote) context.emit({ type: 'expectReturn', node, withinMs: graceMs + rejoinMaxMs });
  }

  /** With watchdog fencing, a node that has been silent for `fencing-watchdog-timeout` is known to be dead. */
  #graceMs(cib: Cib, state: NodeState): number {
    const graceMs = fencingGraceMs(cib.configuration);
    if (graceMs === 0 || state.isRemote === true || reportedWatchdogMs(state) === 0) return graceMs;
    const resetMs = watchdogTimeoutMs(cib.configuration, this.#parts.options.watchdogMs);
    return resetMs === 0 ? graceMs : Math.min(graceMs, resetMs);
  }

  #setTimer(): void {
    const { context } = this.#parts;
    const deadlines = [...this.periods, this.quorumWait() ?? []].flat().map(({ until }) => until);
    const next = deadlines.length === 0 ? undefined : (Math.min(...deadlines) as Instant);
    if (next === this.#timerAt) return;
    this.#timerAt = next;
    if (next === undefined) context.emit({ type: 'stopTimer', id: graceTimer });
    else context.emit({ type: 'startTimer', id: graceTimer, delayMs: elapsed(context.now, next) });
  }

  /** Updates the nodes whose power state is polled. Only the DC polls. */
  #watchPower(): void {
    const { isDc, context } = this.#parts;
    const targets = isDc() ? this.periods.map(({ node }) => node) : [];
    if (targets.join(' ') === this.#watched) return;
    this.#watched = targets.join(' ');
    context.emit({ type: 'watchPower', targets });
  }
}

/** The attribute that a member sets on itself while it cannot reach a remote node. */
export const unreachableMark = (remote: string): string => failCountName(remote, 'start', 0);

/** A remote node is absent once a member has failed to reach it. Guest nodes are timed by their host's connection. */
function isAbsent({ status }: Cib, state: NodeState): boolean {
  if (!isLost(state)) return false;
  if (state.isRemote !== true) return true;
  const mark = unreachableMark(state.name ?? state.id);
  return state.other?.[machineName] === undefined && status.nodes.some((one) => transientAttributes(one).has(mark));
}

const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`;
