/** A replicated database: its servers, their agents, and a client that writes to whichever server accepts that. */
import { type Cib, copyRecordOf, currentCopies, withRejoin } from '@systole/cib';
import type { StartProcess } from '@systole/kernel';
import { exitCode } from '@systole/ra';
import type { Cluster, Member } from '@systole/ra/replication/member';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between } from '../../determinism/random-choices.ts';
import { databaseIds, databaseMaxLagMs } from '../../plan/databases.ts';
import type { DatabaseFault } from '../../plan/fault.ts';
import { firstMachines } from '../../plan/machine-numbers.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { accessCopies } from '../daemons/copies-route.ts';
import type { Daemons } from '../daemons/daemons.ts';
import { ask, type Procedure, runOn, runProcedure, sleep } from '../daemons/procedure.ts';
import type { Machine, Program } from '../machines/machine.ts';
import type { MachineControl } from '../machines/machine-control.ts';
import { machineName } from '../machines/machine-names.ts';
import { definitionIn } from '../services/definitions.ts';
import type { Definition, Services, ServiceState } from '../services/services.ts';
import { daemonCluster } from './daemon-cluster.ts';
import { operate, Unavailable } from './database-agent.ts';
import { redisModel } from './redis-model.ts';
import {
  blankServer,
  contains,
  disconnect,
  type Log,
  type ModelHost,
  type ModelServer,
  receiptsOf,
  type ServerModel,
} from './server-model.ts';
import { synchronousModel } from './synchronous-model.ts';

export interface DatabaseParts {
  readonly seed: number;
  readonly settings: ClusterSettings;
  readonly events: EventQueue;
  readonly services: Services;
  readonly daemons: Daemons;
  readonly machines: () => MachineControl;
  readonly isOpen: (from: number, to: number) => boolean;
  readonly see: (event: WorldEvent) => void;
}

interface Site {
  readonly id: number;
  readonly server: ModelServer;
  readonly marks: Map<string, string>;
  /** What would survive a power cut. */
  flushed: Log;
  definition: Definition | undefined;
  /** When it last received anything from its primary. */
  heardAt: number;
  /** When each fault ends. */
  readonly until: Partial<Record<DatabaseFault['what'], number>>;
}

/** The client writes once in this time. */
const TICK_MS = 100;
/** Redis flushes its append-only file every second. */
const FLUSH_TICKS = 10;
const RESPONSE_MS = 5000;
/** A standby notices that its primary is silent after this time. */
const LINK_TIMEOUT_MS = 10_000;

const begun: Readonly<Record<string, ServiceState>> = { promote: 'promoting', demote: 'demoting', stop: 'stopping' };

export class Databases {
  readonly #parts: DatabaseParts;
  readonly #model: ServerModel;
  readonly #sites: readonly Site[];
  readonly #clock: Pick<ModelHost, 'now' | 'newLineage'>;
  #acknowledged: Log;
  #acknowledgedAt = -Infinity;
  readonly #acknowledgedIds = new Set<number>();
  #ticks = 0;
  #draws = 0;

  constructor(parts: DatabaseParts) {
    const { settings, events } = parts;
    this.#parts = parts;
    this.#model = settings.database === 'synchronous' ? synchronousModel : redisModel;
    this.#clock = { now: () => events.now, newLineage: () => `id${(this.#draws += 1)}` };
    this.#sites = firstMachines(settings.nodes).map((id) => {
      const server = blankServer(machineName(id));
      return { id, server, marks: new Map(), flushed: undefined, definition: undefined, heardAt: 0, until: {} };
    });
    events.after(TICK_MS, () => this.#tick());
  }

  // --- faults ---

  inject({ node, what, forMs }: DatabaseFault): void {
    const site = this.#sites[node - 1];
    if (site === undefined) return;
    if (what === 'killed') this.#end(site, 'crashed');
    else if (what === 'rejoined') runProcedure(this.#requestRejoin(site));
    else site.until[what] = this.#parts.events.now + forMs;
  }

  *#requestRejoin(site: Site): Procedure {
    const cluster = this.#cluster(site);
    const expected = (yield* cluster.copies())?.record;
    if (expected !== undefined && expected.copies[site.server.node] !== 'primary')
      yield* cluster.copies({ expected, record: withRejoin(expected, site.server.node) });
  }

  poweredOff(machine: number): void {
    const site = this.#sites[machine - 1];
    if (site === undefined) return;
    if (this.#model.guarantee === 'asynchronous') site.server.log = site.flushed;
    site.server.process = undefined;
    site.marks.clear();
  }

  heal(): void {
    for (const { until } of this.#sites) Object.assign(until, { frozen: 0, disconnected: 0, lagging: 0 });
  }

  #has({ until }: Site, what: DatabaseFault['what']): boolean {
    return this.#parts.events.now < (until[what] ?? 0);
  }

  #end(site: Site, why: string): void {
    const { server } = site;
    for (const other of this.#sites) if (this.#canReach(site, other)) disconnect(other.server, server);
    server.process = undefined;
    site.until.frozen = 0;
    if (site.definition !== undefined) this.#parts.services.set(site.id, site.definition, 'stopped', why);
  }

  /** Describes what keeps the database from serving its client, with all standbys in sync. */
  missing(cib: Cib): string | undefined {
    const record = copyRecordOf(cib, databaseIds.primitive);
    if (Object.keys(record.requests).length > 0) return 'a request for a new copy is still open';
    const members = currentCopies(record);
    const stale = this.#sites.find(({ server }) => !members.includes(server.node));
    if (stale !== undefined) return `the database on ${stale.server.node} is not recorded as in sync`;
    return this.#parts.events.now - this.#acknowledgedAt > 2 * TICK_MS
      ? 'the database acknowledges no writes'
      : undefined;
  }

  // --- replication and the client ---

  #isAwake(site: Site): boolean {
    return (
      site.server.process !== undefined && !this.#has(site, 'frozen') && !this.#parts.machines().get(site.id).isPaused
    );
  }

  #canReach(a: Site, b: Site): boolean {
    const { isOpen } = this.#parts;
    return a !== b && isOpen(a.id, b.id) && isOpen(b.id, a.id) && ![a, b].some((one) => this.#has(one, 'disconnected'));
  }

  #siteOf(node: string | undefined): Site | undefined {
    return this.#sites.find(({ server }) => server.node === node);
  }

  /** Replication comes first, so the newest write is always on the primary alone. */
  #tick(): void {
    this.#parts.events.after(TICK_MS, () => this.#tick());
    this.#ticks += 1;
    const awake = this.#sites.filter((site) => this.#isAwake(site));
    for (const site of awake) {
      const primary = this.#siteOf(site.server.process?.upstream);
      if (this.#parts.events.now - site.heardAt > LINK_TIMEOUT_MS) disconnect(undefined, site.server);
      if (primary === undefined || !this.#canReach(site, primary)) continue;
      if (awake.includes(primary)) site.heardAt = this.#parts.events.now;
      if (primary.server.process?.isPrimary !== true) disconnect(primary.server, site.server);
      else if (awake.includes(primary))
        this.#model.replicate(primary.server, site.server, this.#has(site, 'lagging') ? 0 : 20, this.#clock);
    }
    for (const site of awake) {
      this.#model.write(site.server, this.#ticks, this.#clock);
      for (const entry of this.#model.acknowledge(site.server)) this.#acknowledge(site, entry);
    }
    for (const site of this.#sites)
      if (this.#ticks % FLUSH_TICKS === 0 || site.server.process === undefined) site.flushed = site.server.log;
  }

  #acknowledge({ id: machine }: Site, entry: NonNullable<Log>): void {
    let lost = 0;
    for (let one = this.#acknowledged; one !== undefined && !contains(entry, one); one = one.previous)
      if (this.#acknowledgedIds.has(one.id)) lost += 1;
    if (lost > 0) this.#parts.see({ type: 'writesLost', machine, lostMs: lost * TICK_MS });
    const pausedMs = this.#parts.events.now - this.#acknowledgedAt;
    if (this.#acknowledged !== undefined && pausedMs > 2 * TICK_MS)
      this.#parts.see({ type: 'writesResumed', machine, pausedMs });
    this.#acknowledged = entry;
    this.#acknowledgedAt = this.#parts.events.now;
    this.#acknowledgedIds.add(entry.id);
  }

  // --- agents ---

  program(machine: Machine, process: StartProcess): Program {
    const steps = this.#operation(machine.id, process);
    return {
      ignoresTerm: false,
      interrupt: () => void steps.return(exitCode.generic),
      run: ({ isOver, exit }) => runOn(machine, steps, isOver, (code) => exit(code, '', '')),
    };
  }

  *#operation(machine: number, process: StartProcess): Procedure<number> {
    const [site, definition, action = ''] = [this.#sites[machine - 1], definitionIn(process), process.argv[1]];
    if (site === undefined) return exitCode.notRunning;
    const { server, marks } = site;
    const set = (state: ServiceState | undefined, why: string): void => {
      if (state !== undefined && server.process !== undefined)
        this.#parts.services.set(machine, definition, state, why);
    };
    const control = {
      isRunning: () => server.process !== undefined,
      hasWaitingWrites: () => server.process?.waiting.length !== 0,
      start: () => {
        marks.clear();
        marks.set('pid', '');
        this.#model.start(server, this.#clock);
        set('starting', 'start begins');
      },
      stop: () => {
        this.#end(site, 'stopped');
        marks.clear();
      },
    };
    site.definition = definition;
    yield* this.#delay();
    if (action !== 'demote' || server.process?.isPrimary === true) set(begun[action], `${action} begins`);
    const code = yield* operate(this.#member(site, process), control, action);
    if (['start', 'promote', 'demote'].includes(action))
      set(server.process?.isPrimary === true ? 'promoted' : 'started', `${action} ends`);
    return code;
  }

  #delay(): Procedure {
    return sleep(this.#parts.events, between(1, 20, this.#parts.seed, 'database', (this.#draws += 1)));
  }

  *#command(site: Site): Procedure {
    yield* this.#delay();
    for (let waited = 0; this.#has(site, 'frozen'); waited += TICK_MS) {
      if (waited >= RESPONSE_MS) throw new Unavailable();
      yield* sleep(this.#parts.events, TICK_MS);
    }
  }

  #cluster(site: Site): Cluster {
    const { events, daemons } = this.#parts;
    return daemonCluster({
      node: site.server.node,
      nodes: this.#sites.map(({ server }) => server.node),
      delay: () => this.#delay(),
      cib: () => daemons.of(site.id)?.daemon.node?.cib,
      ask: (request) => ask(events, daemons, site.id, request),
      copies: (request) => accessCopies(this.#parts, site.id, request),
    });
  }

  #member(site: Site, { environment }: StartProcess): Member {
    const { events } = this.#parts;
    const prefix = 'OCF_RESKEY_CRM_meta_';
    const meta = Object.entries(environment).filter(([name]) => name.startsWith(prefix));
    const peer = (node: string): ModelServer | undefined => {
      const other = this.#siteOf(node);
      return other && this.#isAwake(other) && this.#canReach(site, other) ? other.server : undefined;
    };
    return {
      self: site.server.node,
      resource: definitionIn({ argv: [], environment }).instance,
      maxLagMs: databaseMaxLagMs,
      isStrict: false,
      needsStandby: false,
      meta: Object.fromEntries(meta.map(([name, value]) => [name.slice(prefix.length), value])),
      driver: this.#model.driver(site.server, { ...this.#clock, command: () => this.#command(site), peer }),
      cluster: this.#cluster(site),
      marks: site.marks,
      receipts: receiptsOf(site.server),
      now: () => events.now,
      wallClock: () => events.now,
      sleep: (ms) => sleep(events, ms),
      log: () => undefined,
    };
  }
}
