/** Connects a `ServiceProbe` for each service to the cluster's state, and publishes its reports and verdicts when they change. */
import {
  allPrimitives,
  type Cib,
  type Configuration,
  describeUnreachable,
  factUpdate,
  isStale,
  nodeFacts,
  type NodeState,
  parseReplication,
  type Reachability,
  type ReachabilityVerdict,
  readFact,
  replicationAttribute,
  resourceIdOf,
  statedFor,
  traitsOf,
} from '@systole/cib';
import { type Controller, isInMaintenance, nodeState, transientAttributes } from '@systole/crm';
import type { ProbeInput, ServiceReloaded } from '../probes/contract.ts';
import { demandIn, type ProbedService, probedServices, runningSince } from '../probes/probed-services.ts';
import { probesFact } from '../probes/reports.ts';
import { type ProbeSituation, ServiceProbe } from '../probes/service-probe.ts';
import type { NodeContext } from './node-context.ts';

/** The id of the timer and of the attribute updates. */
export const probeRouterId = 'node/probes';
/** Changes are collected for this long, which keeps the probes out of a failover's steps. */
const batchMs = 200;
/** Every instance has at least two observers besides its own node, however large the cluster is. */
const observersMax = 3;

interface Probed {
  readonly probe: ServiceProbe;
  situation: ProbeSituation;
  /** The problem that was logged last. */
  logged?: string | undefined;
}

export class ProbeRouter {
  readonly #self: string;
  readonly #crm: Controller;
  readonly #context: NodeContext;
  #probed: ReadonlyMap<string, Probed> = new Map();
  #services: { readonly of?: Configuration; readonly demand?: string; readonly list: readonly ProbedService[] } = {
    list: [],
  };
  #seen: { readonly cib?: Cib; readonly view?: number | undefined; readonly isAgreed?: boolean } = {};
  /** The situations must be derived from the CIB again. */
  #isOutdated = false;
  /** A report or verdict may differ from the published one. */
  #hasChanges = false;
  #isPublishing = false;
  #timerAt = Infinity;
  #lastId: number;

  /** `firstId` must differ between the runs of a daemon, because other members may still have results for an earlier run. */
  constructor(self: string, crm: Controller, firstId: number, context: NodeContext) {
    this.#self = self;
    this.#crm = crm;
    this.#lastId = firstId;
    this.#context = context;
  }

  /** Called after each step of the node. */
  check(): void {
    const { cib } = this.#crm;
    if (this.#services.list.length === 0 && !hasAddresses(cib.configuration)) return;
    const { viewNumber: view, isAgreed } = this.#crm.state;
    if (cib === this.#seen.cib && view === this.#seen.view && isAgreed === this.#seen.isAgreed) return;
    this.#seen = { cib, view, isAgreed };
    const { list, of, demand } = this.#services;
    if (list.length === 0 && of === cib.configuration && demand === JSON.stringify(demandIn(cib))) return;
    this.#isOutdated = true;
    this.#wakeBy(this.#context.now() + batchMs);
  }

  /** The verdict on this node's instance. It is pending after a reload, until the instance has been tested again. */
  verdictOf(service: string): Reachability | undefined {
    const { probe } = this.#probed.get(service) ?? {};
    return probe?.isRetesting === true ? { state: 'unverified', reason: 'pending' } : probe?.verdict;
  }

  take(input: ProbeInput | ServiceReloaded): void {
    const probed = this.#probed.get(input.service);
    if (probed === undefined) return;
    if (input.type === 'serviceReloaded') probed.probe.retest();
    this.#step(probed, input.type === 'serviceReloaded' ? undefined : input);
    this.#wakeBy(this.#hasChanges ? this.#context.now() + batchMs : Infinity);
    this.#wakeBy(probed.probe.wakeAt);
  }

  /** Ends the hold-down, and forgets the denied requests, of the service that a resource belongs to, or of all services. */
  cleanUp(resource: string | undefined): void {
    for (const { probe, situation } of this.#probed.values()) {
      const { name, servers, addresses } = situation.service;
      const ids = [name, ...servers, ...addresses.map(({ id }) => id)];
      if (resource !== undefined && !ids.includes(resourceIdOf(resource))) continue;
      probe.cleanUp();
      this.#isOutdated = true;
      this.#wakeBy(this.#context.now() + batchMs);
    }
  }

  /** If the update was refused, the CIB still differs, and it is sent again. */
  answered(): void {
    this.#isPublishing = false;
    this.#hasChanges = true;
    this.#wakeBy(this.#context.now() + batchMs);
  }

  #wakeBy(at: number): void {
    if (at >= this.#timerAt) return;
    this.#timerAt = at;
    this.#context.startTimer(probeRouterId, Math.max(1, Math.ceil(at - this.#context.now())), () => this.#wake());
  }

  #wake(): void {
    this.#timerAt = Infinity;
    // The membership is unknown while a view is being agreed, and `check` notices when that ends.
    if (!this.#crm.state.isAgreed) return;
    const isOutdated = this.#isOutdated;
    if (isOutdated) this.#readSituations();
    const now = this.#context.now();
    for (const probed of this.#probed.values()) if (isOutdated || probed.probe.wakeAt <= now) this.#step(probed);
    if (this.#hasChanges) this.#publish();
    this.#wakeBy(this.#probed.values().reduce((at, { probe }) => Math.min(at, probe.wakeAt), Infinity));
  }

  #step(probed: Probed, input?: ProbeInput): void {
    const { probe, situation } = probed;
    const published = (): string => JSON.stringify([probe.report, probe.verdict]);
    const before = published();
    for (const effect of probe.step(situation, this.#context.now(), input)) this.#context.emit(effect);
    if (published() === before) return;
    this.#hasChanges = true;
    this.#log(probed);
  }

  #log(probed: Probed): void {
    const { verdict } = probed.probe;
    const { name } = probed.situation.service;
    const fields = { node: this.#self, resource: name };
    const problem = this.#problemOf(name, verdict);
    if (problem !== undefined && problem !== probed.logged)
      this.#context.report('node', 'warn', 'service.unreachable', problem, fields);
    if (verdict?.state === 'reachable' && probed.logged !== undefined)
      this.#context.report('node', 'info', 'service.reachable', `${name} is reachable on ${this.#self} again`, fields);
    if (problem !== undefined || verdict?.state === 'reachable') probed.logged = problem;
  }

  #problemOf(name: string, verdict: ReachabilityVerdict | undefined): string | undefined {
    if (verdict?.state !== 'unreachable') return undefined;
    return `${describeUnreachable(name, this.#self, verdict)}: ${verdict.cause}`;
  }

  #readSituations(): void {
    const [self, { cib, state }] = [this.#self, this.#crm];
    const { configuration } = cib;
    const wanted = demandIn(cib);
    const demand = JSON.stringify(wanted);
    if (this.#services.of !== configuration || this.#services.demand !== demand)
      this.#services = { of: configuration, demand, list: probedServices(configuration, wanted) };
    const members = state.members.map(({ name }) => name).toSorted();
    const attributes = new Map(members.map((name) => [name, transientAttributes(nodeState(cib, name))]));
    const own = attributes.get(self) ?? new Map<string, string>();
    const running = runningOn(nodeState(cib, self));
    const isSuspended = isInMaintenance(cib, self);
    const situationOf = (service: ProbedService): ProbeSituation => {
      const callIds = service.servers.flatMap((id) => running.get(id) ?? []);
      const runs = service.isManaged && !isSuspended && callIds.length === service.servers.length;
      const hasLink = !service.addresses.some(({ id }) => own.has(nodeFacts.linkProblem.name + id));
      const reportOf = (name: string) => readFact(attributes.get(name) ?? new Map(), probesFact, service.name) ?? {};
      return {
        service,
        self,
        callId: runs ? Math.max(...callIds) : undefined,
        addresses: service.addresses.filter(({ id }) => running.has(id)).map(({ ip }) => ip),
        isRecovering:
          service.database !== undefined && isStale(parseReplication(own.get(replicationAttribute(service.database)))),
        isObserver: hasLink && members.slice(0, observersMax).includes(self),
        others: new Map(members.filter((name) => name !== self).map((name) => [name, reportOf(name)])),
      };
    };
    const probedOf = (service: ProbedService): Probed => ({
      ...(this.#probed.get(service.name) ?? { probe: new ServiceProbe(() => (this.#lastId += 1)) }),
      situation: situationOf(service),
    });
    this.#probed = new Map(this.#services.list.map((service) => [service.name, probedOf(service)]));
    this.#isOutdated = false;
    this.#hasChanges = true;
  }

  /** Sends one update at a time. The verdicts go first: only they make the DC plan again, and an alert takes its level from them. */
  #publish(): void {
    const own = nodeState(this.#crm.cib, this.#self);
    if (this.#isPublishing || own?.join !== 'member') return;
    const probes = [...this.#probed].map(([name, { probe }]) => ({
      name,
      verdict: probe.verdict,
      report: probe.report,
    }));
    const [{ cib }, self] = [this.#crm, this.#self];
    const verdicts = statedFor(
      nodeFacts.reachability,
      probes.map(({ name, verdict }) => [name, verdict] as const),
    );
    const reports = statedFor(
      probesFact,
      probes.map(({ name, report }) => [name, report] as const),
    );
    const problems = statedFor(
      nodeFacts.unreachable,
      probes.map(({ name, verdict }) => [name, this.#problemOf(name, verdict)] as const),
    );
    const request = factUpdate(cib, self, verdicts) ?? factUpdate(cib, self, reports, problems);
    this.#hasChanges = false;
    if (request === undefined) return;
    this.#isPublishing = true;
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: probeRouterId, request } });
  }
}

/** The primitives that run on a node and pass their checks, each with the call id of its start. */
const runningOn = (state: NodeState | undefined): ReadonlyMap<string, number> =>
  new Map(
    state?.history.flatMap(({ id, operations }) => {
      const callId = runningSince(id, operations);
      return callId === undefined ? [] : [[resourceIdOf(id), callId] as const];
    }),
  );

const withAddresses = new WeakMap<Configuration['resources'], boolean>();

/** A cluster without floating addresses is never woken for the probes. */
function hasAddresses({ resources }: Configuration): boolean {
  const found = withAddresses.get(resources) ?? allPrimitives(resources).some(({ agent }) => traitsOf(agent).isAddress);
  withAddresses.set(resources, found);
  return found;
}
