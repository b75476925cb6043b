/**
 * A few database servers under the production replication core, with a cluster manager that may do anything that keeps one primary. An
 * action runs to its end, or is interrupted at any of its changes. The state is plain data, so a search can copy and compare it.
 */
import type { Cluster, Member, Receipts, Steps } from '../../packages/ra/src/replication/member.ts';
import type { Announcement } from '../../packages/ra/src/replication/record.ts';
import type { CopyRecord } from '../../packages/ra/src/replication/copy-record.ts';
import { parseRecord, recordText, storedRecord } from '../../packages/ra/contract/record-text.ts';
import { operate } from '../../packages/simulator/src/world/databases/database-agent.ts';
import {
  blankServer,
  contains,
  disconnect,
  lengthOf,
  type Log,
  type ModelServer,
  receiptsOf,
  type ServerModel,
} from '../../packages/simulator/src/world/databases/server-model.ts';
import { checkKeptData, type Disaster, disasters, excuseLoss, isDisaster } from './replication-disasters.ts';

export interface Site {
  readonly server: ModelServer;
  readonly marks: Map<string, string>;
  /** How much of its log a power cut cannot take. */
  synced: number;
  announcement: Announcement | undefined;
  report: string | undefined;
  score: number | undefined;
  /** The record in its node's CIB, while its server is stopped. */
  lastRecord?: string;
  /** Its disk, while that is not mounted. */
  hidden?: Pick<ModelServer, 'log' | 'stored'> | undefined;
}

export interface World {
  readonly sites: readonly Site[];
  record: string;
  /** The node that the cluster manager has begun to promote, until it is demoted or stopped. */
  promoted: number | undefined;
  /** The last write that has been acknowledged, and the last one that the guarantee covers. */
  acknowledged: Log;
  guaranteed: Log;
  writes: number;
  lineages: number;
  /** What was guaranteed at the last monitor of a primary whose writes had all been confirmed. */
  monitored?: Log;
  /** The node whose promotion an operator has requested. */
  forced?: number | undefined;
  /** Since quorum was overridden: the primary in the record that the cluster has lost. */
  lostPrimary?: string | undefined;
  /** The guaranteed writes that an operator's decision has removed from the database. */
  discarded?: readonly Log[];
  hasHadDisaster?: true;
}

/** At its nth change, the action is killed, or the change returns an error, although it may have taken effect. */
export interface Mishap {
  readonly at: number;
  readonly kind: 'killed' | 'refused' | 'unconfirmed';
}

export type Move =
  | { readonly type: 'start' | 'monitor' | 'promote' | 'demote'; readonly node: number; readonly mishap?: Mishap }
  | { readonly type: 'replicate' | 'catchUp' | 'crash' | 'powerCut' | 'restore'; readonly node: number }
  | { readonly type: Disaster; readonly node: number }
  | { readonly type: 'write' | 'lag' };

const maxLagMs = 100;
/** Between moves, a time is either now or long ago. */
const longAgo = -1_000_000;

const copyOf = (world: World): World => ({
  ...world,
  sites: world.sites.map(({ server, marks, ...rest }) => ({
    ...rest,
    marks: new Map(marks),
    server: { ...server, process: server.process && { ...server.process } },
  })),
});

const logKey = (log: Log): string => (log === undefined ? '' : `${log.id}${log.lineage}<${logKey(log.previous)}`);

function siteKey({ server: { log, stored, process }, marks, synced, announcement, report }: Site): string {
  const state = process && { ...process, waiting: process.waiting.length };
  return `${logKey(log)} ${JSON.stringify([stored, state, synced < lengthOf(log), announcement, report])} ${[...marks].map(String).toSorted().join()}`;
}

/** Omits what no move depends on: the search promotes any node, whatever its score. */
export function keyOf(world: World): string {
  const { sites, record, promoted, acknowledged, guaranteed, hasHadDisaster } = world;
  const remembered = hasHadDisaster && [
    world.forced,
    world.lostPrimary,
    world.discarded?.map(logKey),
    ...sites.map(({ server }) => [server.receipt, server.kept.map(logKey).at(-1)]),
  ];
  return [
    record,
    promoted,
    logKey(acknowledged),
    logKey(guaranteed),
    JSON.stringify(remembered),
    ...sites.map(siteKey),
  ].join('|');
}

function setTimes({ sites }: World, change: (time: number) => number): void {
  for (const { marks, server } of sites) {
    for (const [name, value] of marks) if (name.startsWith('in-sync.')) marks.set(name, String(change(Number(value))));
    if (marks.has('following')) marks.set('following', '0');
    if (server.process === undefined) continue;
    const replicas = Object.entries(server.process.replicas).map(
      ([node, one]) => [node, { ...one, at: change(one.at) }] as const,
    );
    server.process.replicas = Object.fromEntries(replicas);
  }
}

export class Game {
  readonly #model: ServerModel;
  readonly #isStrict: boolean;
  readonly #receipts: (server: ModelServer) => Receipts;
  /** How many changes the last action has made, and which of them were writes to the cluster. */
  changes: ('server' | 'cluster' | 'record')[] = [];

  /** A test of the laws may replace `receipts`. */
  constructor(model: ServerModel, isStrict = false, receipts: (server: ModelServer) => Receipts = receiptsOf) {
    this.#receipts = receipts;
    this.#model = model;
    this.#isStrict = isStrict;
  }

  /** All servers are in sync. */
  formed(count: number): World {
    const sites = Array.from({ length: count }, (_, index) => ({
      server: blankServer(`n${index}`),
      marks: new Map<string, string>(),
      synced: 0,
      announcement: undefined,
      report: undefined,
      score: undefined,
    }));
    return this.healed({
      sites,
      record: '',
      promoted: undefined,
      acknowledged: undefined,
      guaranteed: undefined,
      writes: 0,
      lineages: 0,
    });
  }

  /** The state after some rounds without faults. */
  healed(from: World): World {
    let world = from;
    for (let round = 0; round < 7; round += 1)
      for (const type of ['start', 'monitor', 'promote', 'catchUp'] as const)
        for (const node of world.sites.keys())
          if (type !== 'promote' || world.promoted === node || (world.sites[node]?.score ?? 0) > 0)
            world = this.play(world, { type, node }) ?? world;
    return world;
  }

  /** Undefined if the move is impossible. Throws if a server acknowledges a write although it lacks one that is guaranteed. */
  play(before: World, move: Move): World | undefined {
    const world = copyOf(before);
    this.changes = [];
    if (!this.#apply(world, move)) return undefined;
    setTimes(world, (time) => Math.min(time, 0));
    for (const site of world.sites) {
      const { log, process } = site.server;
      const syncs = this.#isStrict || this.#model.guarantee === 'asynchronous' || process?.isPrimary === true;
      site.synced = syncs ? lengthOf(log) : Math.min(site.synced, lengthOf(log));
    }
    excuseLoss(world);
    checkKeptData(world);
    for (const { server } of world.sites)
      for (const entry of this.#model.acknowledge(server)) {
        if (!contains(entry, world.guaranteed)) throw new Error(`${server.node} has lost a guaranteed write`);
        world.acknowledged = entry;
        if (this.#model.guarantee === 'synchronous') world.guaranteed = entry;
      }
    const primary = world.sites.find(({ server }) => server.process?.isPrimary);
    if (primary !== undefined && !contains(primary.server.log, world.guaranteed))
      throw new Error(`${primary.server.node} was promoted without a guaranteed write`);
    return world;
  }

  #clock(world: World, now = (): number => 0): { now: () => number; newLineage: () => string } {
    return { now, newLineage: () => `id${(world.lineages += 1)}` };
  }

  #apply(world: World, move: Move): boolean {
    const primary = world.sites[world.promoted ?? -1];
    if (move.type === 'write')
      return primary !== undefined && this.#model.write(primary.server, (world.writes += 1), this.#clock(world));
    if (!('node' in move)) return this.#lag(world);
    const site = world.sites[move.node];
    if (site === undefined) return false;
    const { server } = site;
    if (isDisaster(move.type)) {
      world.hasHadDisaster = true;
      return disasters[move.type](world, site, (one) => this.#stop(world, one));
    }
    if (move.type === 'restore') return this.#restore(world, site);
    if ((server.process === undefined) !== (move.type === 'start')) return false;
    if (move.type === 'crash') this.#stop(world, site);
    else if (move.type === 'powerCut') return this.#cutPower(world, site);
    else if (move.type === 'replicate' || move.type === 'catchUp') {
      if (primary === undefined || server.process?.upstream !== primary.server.node) return false;
      this.#model.replicate(primary.server, server, move.type === 'replicate' ? 1 : Infinity, this.#clock(world));
    } else return this.#act(world, site, move.type, 'mishap' in move ? move.mishap : undefined);
    return true;
  }

  /** The maximum lag passes after a monitor. After the next one, even an asynchronous server must not lose the earlier writes. */
  #lag(world: World): boolean {
    const primary = world.sites[world.promoted ?? -1];
    if (primary?.server.process?.isPrimary !== true) return false;
    for (const _ of ['note the offset', 'compare with it']) this.#act(world, primary, 'monitor');
    setTimes(world, () => longAgo);
    for (const { server } of world.sites)
      if (server.process?.isLinked === true && server.process.offset === primary.server.process.offset)
        this.#model.replicate(primary.server, server, 0, this.#clock(world));
    this.#act(world, primary, 'monitor');
    if (contains(primary.server.log, world.acknowledged)) world.guaranteed = world.acknowledged;
    return true;
  }

  /** A standby that confirms before it syncs loses its last write. */
  #cutPower(world: World, site: Site): boolean {
    if (site.synced >= lengthOf(site.server.log)) return false;
    this.#stop(world, site);
    site.server.log = site.server.log?.previous;
    return true;
  }

  /** The standbys that the cluster would now report as able to take over. */
  promotable(from: World): readonly number[] {
    let world = from;
    for (const _ of ['report', 'read the reports'])
      for (const node of world.sites.keys())
        if (node !== from.promoted) world = this.play(world, { type: 'monitor', node }) ?? world;
    return [...world.sites.keys()].filter((node) => node !== from.promoted && (world.sites[node]?.score ?? 0) > 0);
  }

  /** A stopped server loses its last write, unless it has the only copy of a guaranteed one. */
  #restore(world: World, { server }: Site): boolean {
    const copies = world.sites.filter((one) => one.server !== server && contains(one.server.log, world.guaranteed));
    if (server.process !== undefined || server.log === undefined || copies.length === 0) return false;
    server.log = server.log.previous;
    return true;
  }

  #stop(world: World, site: Site): void {
    const wasPromoted = world.sites[world.promoted ?? -1] === site;
    for (const { server } of world.sites) {
      disconnect(server, site.server);
      if (wasPromoted) disconnect(undefined, server);
    }
    if (wasPromoted) world.promoted = undefined;
    site.lastRecord = world.record;
    site.server.process = undefined;
    site.marks.clear();
    Object.assign(site, { announcement: undefined, report: undefined, score: undefined });
  }

  #act(world: World, site: Site, action: string, mishap?: Mishap): boolean {
    const node = world.sites.indexOf(site);
    if (action === 'promote' ? (world.promoted ?? node) !== node : action === 'demote' && world.promoted !== node)
      return false;
    if (action === 'promote') world.promoted = node;
    const wasPrimary = site.server.process?.isPrimary;
    const control = {
      isRunning: () => site.server.process !== undefined,
      hasWaitingWrites: () => site.server.process?.waiting.length !== 0,
      start: () => {
        if (site.hidden !== undefined) site.marks.set('unmounted', '/data');
        this.#model.start(site.server, this.#clock(world));
      },
      stop: () => this.#stop(world, site),
    };
    const step = operate(this.#member(world, site, mishap), control, action).next();
    if (step.done !== true) return true;
    if (action === 'monitor' && wasPrimary === true && mishap === undefined && !control.hasWaitingWrites())
      world.monitored = world.guaranteed;
    if (action === 'demote' || (action === 'promote' && site.server.process?.isPrimary !== true))
      world.promoted = undefined;
    if (action !== 'demote' || wasPrimary !== true) return true;
    for (const { server } of world.sites) disconnect(undefined, server);
    // A switchover loses nothing, unless the server had to be restarted.
    if (site.marks.has('synchronized') && contains(site.server.log, world.acknowledged))
      world.guaranteed = world.acknowledged;
    return true;
  }

  #member(world: World, site: Site, mishap: Mishap | undefined): Member {
    const { changes } = this;
    let now = 0;

    /** Only a killed action yields, and it is never resumed. */
    function* change(kind: Game['changes'][number] | undefined): Steps<Mishap['kind'] | undefined> {
      if (kind === undefined || changes.push(kind) !== mishap?.at) return undefined;
      if (mishap.kind === 'killed') yield () => undefined;
      return mishap.kind;
    }

    function* answer<Result>(result: Result): Steps<Result> {
      yield* change(undefined);
      return result;
    }

    function* write(kind: 'cluster' | 'record', apply: () => void): Steps<boolean> {
      const failure = yield* change(kind);
      if (failure !== 'refused') apply();
      return failure === undefined;
    }

    const valuesOf = <Value>(read: (one: Site) => Value | undefined): ReadonlyMap<string, Value> =>
      new Map(world.sites.flatMap((one) => (read(one) === undefined ? [] : [[one.server.node, read(one) as Value]])));

    const stored = (): CopyRecord => ({
      ...storedRecord(world.record),
      requests: world.forced === undefined ? {} : { [`n${world.forced}`]: 'promote' },
    });

    const cluster: Cluster = {
      read: () =>
        answer({
          stored: stored(),
          record: parseRecord(world.record),
          announcements: valuesOf((one) => one.announcement),
          reports: valuesOf((one) => one.report),
        }),
      *copies(replace) {
        if (replace && recordText(replace.expected) !== recordText(stored()))
          return { record: stored(), unbound: [], hasConflict: true };
        const text = replace && recordText(replace.record).replace(/ repeated.*/u, '');
        const isConfirmed = yield* text === undefined
          ? answer(true)
          : write('record', () => {
              world.record = text;
              if (Object.keys(replace?.record.requests ?? {}).length > 0) return;
              excuseLoss(world);
              world.forced = undefined;
            });
        return isConfirmed ? { record: stored(), unbound: [] } : undefined;
      },
      announce: (announcement) => write('cluster', () => (site.announcement = announcement)),
      setScore: (score) => answer(((site.score = score), true)),
      report: (state) =>
        answer(
          (
            (site.report =
              state && (/^in-sync|\[code=intact\]$/u.exec(state)?.[0].replace('[', ' [') ?? 'not in sync')),
            true
          ),
        ),
    };
    const driver = this.#model.driver(site.server, {
      ...this.#clock(world, () => now),
      *command(isChange) {
        yield* change(isChange ? 'server' : undefined);
      },
      peer: (node) => world.sites.find(({ server }) => server.node === node)?.server,
    });
    return {
      self: site.server.node,
      resource: 'db',
      maxLagMs,
      isStrict: this.#isStrict,
      needsStandby: false,
      meta: { clone_max: String(world.sites.length) },
      driver,
      cluster,
      marks: site.marks,
      receipts: this.#receipts(site.server),
      now: () => now,
      wallClock: () => 0,
      sleep: () => answer(void (now += 1000)),
      log: () => undefined,
    };
  }
}
