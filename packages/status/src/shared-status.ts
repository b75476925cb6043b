/**
 * One cached status for all clients: shells, the console, monitoring and the Pacemaker-compatible programs. The CIB is
 * evaluated again only when it has changed or when time may have changed its meaning. The remainder is built once for all
 * requests that are waiting.
 *
 * Responses are never older than the request. Requests wait instead if they have used up their share of the daemon's time.
 */
import type { StatusReport } from '@systole/api';
import { type Cib, dataNodesOf, leftRunning } from '@systole/cib';
import { noFacts, type FindingFacts } from '@systole/diagnostics/findings/facts';
import { collectFindings } from '@systole/diagnostics/findings/findings';
import { databaseFindings } from '@systole/diagnostics/findings/kept-data';
import { mariadbFindings } from '@systole/diagnostics/findings/mariadb';
import { failedDeploys } from '@systole/diagnostics/findings/failed-deploys';
import { localDataIn } from '@systole/diagnostics/findings/local-data';
import { postgresqlFindings } from '@systole/diagnostics/findings/postgresql';
import { preparationFindings } from '@systole/diagnostics/findings/preparation';
import { volumeFindings } from '@systole/diagnostics/findings/volume-copies';
import { incidentsOf } from '@systole/diagnostics/incidents/incidents';
import { defined } from '@systole/kernel';
import { type ServiceDefinition, serviceRows } from '@systole/services/state/service-rows';
import { ChangeTimes, type EventSource } from './change-times.ts';
import { withoutEmptyProbes } from './empty-probes.ts';
import { ConfigurationReader, memberFacts, promotionFacts } from './finding-facts.ts';
import { networkProblemsOf } from './network-problems.ts';
import { onlyWith } from './one-resource.ts';
import { ResilienceMonitor } from './resilience-monitor.ts';
import { servicesWithData } from './resilience/local-data.ts';
import { settingsProblems } from './settings-problems.ts';
import { type CibReading, readCib, statusReport } from './status-report.ts';
import type { StatusSources } from './status-sources.ts';
import { TimeBudget } from './time-budget.ts';

/** Failures expire and date rules take effect without a CIB change. This is how late the status may show that. */
const rereadMs = 1000;
/** Re-evaluating an unchanged CIB may use at most 1/20 of the time. */
const rereadShare = 20;

interface CachedReading {
  readonly cib: Cib;
  readonly isQuorate: boolean;
  readonly dc: string | undefined;
  readonly reading: CibReading;
  readonly until: number;
}

export class SharedStatus {
  readonly resilience: ResilienceMonitor;
  readonly #sources: StatusSources;
  readonly #changeTimes: ChangeTimes;
  readonly #configuration = new ConfigurationReader();
  #cached: CachedReading | undefined;
  /** Cached evaluations of single resources, all from the same CIB. */
  #places: { readonly cib?: Cib; readonly byName: Map<string, CachedReading> } = { byName: new Map() };
  readonly #budget: TimeBudget;
  /** By `hasOutput`. */
  readonly #nextReports = new Map<boolean, Promise<StatusReport>>();

  constructor(sources: StatusSources, events: EventSource) {
    this.#sources = sources;
    this.#budget = new TimeBudget(
      () => sources.now(),
      () => !sources.node.isClusterIdle,
    );
    this.resilience = new ResilienceMonitor({ sources, report: () => this.current() });
    this.#changeTimes = new ChangeTimes(events);
    sources.node.incidentOf = (resource) =>
      this.report().incidents?.find(({ level, resources }) => level === 'down' && resources.includes(resource));
  }

  /** Resolves when a status may be computed. With 1000 resources on 32 nodes, the wait is about a second. */
  ready(): Promise<void> {
    return this.#budget.nextRound();
  }

  /** All waiting callers receive the same object. */
  current({ hasOutput = false } = {}): Promise<StatusReport> {
    return this.#nextReports.getOrInsertComputed(hasOutput, async () => {
      await this.ready();
      this.#nextReports.delete(hasOutput);
      return this.report({ hasOutput });
    });
  }

  /**
   * Computes the status immediately, regardless of cost. For agents, on which a failover may be waiting. Only with `hasOutput` does it
   * quote failed operations, so that no alert, metric or published fact can. Only a caller who may read logs gets that.
   */
  report({ hasOutput = false } = {}): StatusReport {
    const bare = this.#bare();
    const facts = { ...this.#facts(), ...(!hasOutput && { outputOf: () => undefined }) };
    const report = this.#explained(bare, facts, servicesWithData(this.#sources.node.cib, bare.resources));
    const { forcedStops } = this.#changeTimes;
    return forcedStops.length === 0 ? report : { ...report, forcedStops };
  }

  /**
   * Computes where one resource runs, without waiting if possible, because load balancers treat a slow reply as a
   * failure.
   */
  async placesOf(name: string): Promise<Pick<StatusReport, 'node' | 'resources'>> {
    const { self, cib } = this.#sources.node;
    if (!this.#isFresh(this.#cached)) {
      if (this.#places.cib !== cib) this.#places = { cib, byName: new Map() };
      const known = this.#places.byName.get(name);
      if (this.#isFresh(known)) return { node: self, resources: known.reading.resources };
      const part = onlyWith(cib, name);
      if (part !== undefined) {
        const cached = this.#read(cib, part);
        this.#places.byName.set(name, cached);
        return { node: self, resources: cached.reading.resources };
      }
      await this.ready();
    }
    return { node: self, resources: this.#reading().resources };
  }

  /**
   * The status for a caller with restricted read access. Findings are derived from the filtered status, without the
   * authors of changes, which require full read access. `services` are those of the configuration that the caller may read.
   */
  part(
    choose: (report: StatusReport) => StatusReport,
    isKnown: (resource: string) => boolean,
    services: readonly ServiceDefinition[],
  ): StatusReport {
    const report = choose(this.#bare());
    const { departures, leftovers, interruptions, waits } = this.#facts();
    const facts = {
      ...noFacts,
      departures,
      ...defined({ interruptions, waits }),
      leftRunning: this.#leftRunning(),
      leftovers: leftovers.filter(({ resource }) => isKnown(resource)),
    };
    return this.#explained(report, facts, services);
  }

  #explained(bare: StatusReport, facts: FindingFacts, definitions: readonly ServiceDefinition[]): StatusReport {
    const now = this.#sources.wall();
    // These reasons come from this node's log, so they stay out of `failures`, which is the same on all nodes.
    const failures = bare.failures.map((row) => ({ ...facts.resultOf?.(row), ...row }));
    const report = { ...bare, failures, troubles: collectFindings({ ...bare, failures }, now, facts) };
    const services = serviceRows(definitions, report, now, this.#sources.wasInService);
    return {
      ...report,
      services,
      failures: bare.failures,
      incidents: incidentsOf({ ...report, services }, now, facts),
    };
  }

  #bare(): StatusReport {
    return statusReport(this.#sources, this.#reading());
  }

  #reading(): CibReading {
    const { cib } = this.#sources.node;
    if (!this.#isFresh(this.#cached)) this.#cached = this.#read(cib, cib);
    return this.#cached.reading;
  }

  #isFresh(cached: CachedReading | undefined): cached is CachedReading {
    const { node, now } = this.#sources;
    const { quorum, dc } = node.controller.state;
    return (
      cached?.cib === node.cib && cached.isQuorate === (quorum === 'held') && cached.dc === dc && now() < cached.until
    );
  }

  /** Evaluates `part`, which is `cib` or a subset of it. */
  #read(cib: Cib, part: Cib): CachedReading {
    const { node, now, wall, timeZone } = this.#sources;
    const { quorum, dc } = node.controller.state;
    const isQuorate = quorum === 'held';
    const begin = now();
    const reading = readCib(withoutEmptyProbes(part), { isQuorate, dc, at: wall(), timeZone });
    const cost = now() - begin;
    const until = begin + Math.max(rereadMs, rereadShare * cost);
    return { cib, isQuorate, dc, reading, until };
  }

  #leftRunning(): ReadonlyMap<string, readonly string[]> {
    return new Map(this.#sources.node.cib.status.nodes.map((state) => [state.name ?? state.id, leftRunning(state)]));
  }

  #facts(): FindingFacts {
    const { node, now, isOverCorosync = false } = this.#sources;
    const certificateProblem = this.#sources.certificateProblem?.();
    const messaging = node.messagingStatus(now());
    return {
      ...this.#changeTimes.facts,
      ...this.#configuration.read(this.#sources),
      leftRunning: this.#leftRunning(),
      fencing: node.fencingAssessment,
      ...defined({
        certificateProblem,
        interruptions: this.#sources.interruptions?.(),
        waits: this.#sources.waits?.(),
      }),
      networkProblems: networkProblemsOf(this.#sources),
      settingsProblems: settingsProblems(node.memberSettings),
      ...promotionFacts(node.cib),
      deploys: failedDeploys(node.cib, this.#sources.wall()),
      localData: localDataIn(node.cib),
      dataNodes: dataNodesOf(node.cib.configuration),
      databases: [
        ...postgresqlFindings(node.cib),
        ...databaseFindings(node.cib),
        ...mariadbFindings(node.cib),
        ...preparationFindings(node.cib),
        ...volumeFindings(node.cib),
      ],
      ...memberFacts(messaging, (id) => node.nodeName(id)),
      ...(isOverCorosync && messaging.links.every(({ up }) => !up) ? { isWithoutCorosync: true } : {}),
    };
  }
}
