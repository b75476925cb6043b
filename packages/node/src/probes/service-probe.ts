/**
 * One member's part in testing one service as a client. It observes the other members' instances, and judges its own from its
 * sockets and their reports. It is a state machine without I/O, and the only place where a verdict is decided.
 */
import {
  describeSockets,
  type Reachability,
  type ReachabilityVerdict,
  type ServiceSocket,
  type Unreachable,
  type UnverifiedReason,
  type VerdictScope,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import type { ProbeEffect, ProbeInput, ProbeTarget } from './contract.ts';
import {
  deniesRequests,
  describeLosses,
  type Evidence,
  evidenceFor,
  floatingTargets,
  isKnownElsewhere,
  type Loss,
  ownTargets,
  type Reports,
} from './evidence.ts';
import { HoldDown } from './hold-down.ts';
import { Observer } from './observer.ts';
import { isListening, OwnSockets } from './own-sockets.ts';
import type { ProbedService } from './probed-services.ts';
import { type ProbeReport, type ProbeRequest, resultOf, type ServedPorts } from './reports.ts';
import { confirmationMs, probeIntervalMs } from './timing.ts';

/** How long a request may go unanswered before nobody is assumed to observe it. */
const pendingMaxMs = probeIntervalMs + confirmationMs;

/** Without a health check on its port, a server counts as started before it has opened any socket. */
const firstSocketMs = 30_000;

export interface ProbeSituation {
  readonly service: ProbedService;
  readonly self: string;
  /** Present while all servers run here and pass their health checks: the call id of their latest start. */
  readonly callId: number | undefined;
  /** The floating addresses that the cluster has started here. */
  readonly addresses: readonly string[];
  /** A database's standby is out of sync. Its agent may stop the server to copy the data, so it keeps its verdict and is not probed. */
  readonly isRecovering?: boolean;
  readonly isObserver: boolean;
  /** The reports of the other members. */
  readonly others: Reports;
}

/** The state in which a procedure has found the service. */
interface Baseline {
  readonly addresses: readonly string[];
  /** Absent until the node with the floating address has read its sockets. */
  readonly served?: ServedPorts;
}

const unverified = (reason: UnverifiedReason): Reachability => ({ state: 'unverified', reason });

export class ServiceProbe {
  readonly #nextId: () => number;
  readonly #observer = new Observer();
  readonly #own = new OwnSockets();
  /** The run of the instance and its addresses, as text. */
  #placement = '';
  #request: ProbeRequest | undefined;
  #requestedAt = 0;
  #verdict: ReachabilityVerdict | undefined;
  /** Whether a floating address has ever answered on this node. */
  #hasAnswered = false;
  /** Since when a port of the floating address has been known not to answer. */
  #lostAt: number | undefined;
  /** Since when a reachable instance has been about to become unreachable. */
  #failedAt: number | undefined;
  #holdDown: HoldDown | undefined;
  /** The run that has had no socket for the floating address, as a standby, or even as its holder. */
  #unbound: { readonly callId: number; readonly asHolder: boolean } | undefined;
  #bindsOnArrival = false;
  /** What the floating addresses served when a holder last reported it. */
  #servedByHolder: ServedPorts = {};
  /** What a run on this node has been ready to serve without ever having an address. */
  #servedAsStandby: ServedPorts = {};
  /** The latest run that has had an address. */
  #heldIn: number | undefined;
  #isRetesting = false;
  #baseline: Baseline | undefined;
  /** A firewall rule outlasts the instance, and without a hot standby nothing is left to probe. */
  #failedBefore: ReachabilityVerdict | undefined;

  /** `nextId` must not repeat while the daemon runs. */
  constructor(nextId: () => number) {
    this.#nextId = nextId;
  }

  get report(): ProbeReport {
    const arrival = this.#bindsOnArrival && ({ bindsOnArrival: true } as const);
    return { ...defined({ request: this.#request }), ...this.#observer.report, ...arrival };
  }

  /** Undefined unless this node has the floating address, has failed with it, or is a standby. */
  get verdict(): ReachabilityVerdict | undefined {
    return this.#placement === '' ? (this.#verdict ?? this.#failedBefore) : this.#verdict;
  }

  /** The verdict precedes the latest reload. */
  get isRetesting(): boolean {
    return this.#isRetesting && this.#verdict !== undefined;
  }

  get wakeAt(): number {
    return Math.min(this.#observer.wakeAt, this.#readAt);
  }

  get #readAt(): number {
    return this.#own.wakeAt(this.#verdict?.state === 'reachable');
  }

  step(situation: ProbeSituation, now: number, input?: ProbeInput): readonly ProbeEffect[] {
    const { service, self, isObserver, others } = situation;
    this.#follow(situation);
    if (input?.type === 'socketsRead') this.#own.end(input.id, input, service, now);
    if (input?.type === 'serviceProbed') this.#observer.end(input.id, input.outcomes, now);
    this.#updateRequest(situation, now);
    const reports = (): Reports => new Map([...others, [self, this.report]]);
    const requests = [...reports()].flatMap(([node, { request }]) => (request ? [[node, request] as const] : []));
    this.#rememberServed(
      situation,
      requests.map(([, request]) => request),
    );
    this.#followTest(service);
    // A node that is alone has nobody to be a control for.
    const observes = isObserver && requests.some(([node]) => node !== self);
    this.#observer.watch(service, self, new Map(observes ? requests : []));
    this.#updateVerdict(situation, reports(), now);
    if (this.#lostAt !== undefined) this.#observer.refresh(this.#lostAt);
    return this.#dueEffects(service.name, self, now);
  }

  /** A reload may change the sockets without a new start. The verdict stays until there is a new one. */
  retest(): void {
    this.#placement = '';
    this.#release();
    this.#isRetesting = true;
  }

  cleanUp(): void {
    this.#release();
    this.#observer.forgetDenials();
  }

  /** Discards what counts against this node only because it has failed as the holder. */
  #release(): void {
    this.#holdDown = undefined;
    this.#unbound = undefined;
    this.#failedBefore = undefined;
  }

  #rememberServed({ callId, addresses }: ProbeSituation, requests: readonly ProbeRequest[]): void {
    const served = requests.flatMap((one) => (one.served === undefined ? [] : [Object.entries(one.served)]));
    if (served.length > 0) this.#servedByHolder = Object.fromEntries(served.flat());
    if (addresses.length > 0) this.#heldIn = callId;
    if (callId !== this.#heldIn && isListening(this.#own.binding)) {
      const kept = Object.entries(this.#servedAsStandby).filter(([key]) => key in this.#servedByHolder);
      this.#servedAsStandby = { ...Object.fromEntries(kept), ...this.#own.served };
    }
  }

  #followTest({ isUnderTest, addresses }: ProbedService): void {
    const configured = addresses.map(({ ip }) => ip);
    const served = Object.keys(this.#servedByHolder).length > 0 ? this.#servedByHolder : undefined;
    if (isUnderTest !== true) this.#baseline = undefined;
    else if (this.#baseline?.served === undefined)
      this.#baseline = { addresses: this.#baseline?.addresses ?? configured, ...defined({ served }) };
  }

  #dueEffects(service: string, node: string, now: number): readonly ProbeEffect[] {
    const effects: ProbeEffect[] = [];
    if (this.#readAt <= now) {
      const id = this.#nextId();
      this.#own.begin(id);
      effects.push({ type: 'readSockets', service, node, id });
    }
    if (this.#observer.wakeAt <= now) {
      const id = this.#nextId();
      const targets = this.#observer.begin(id, now);
      if (targets.length > 0) effects.push({ type: 'probeService', service, id, targets });
    }
    return effects;
  }

  /** Nothing that was observed applies any longer once the instance restarts, or an address comes or goes. */
  #follow({ service, callId, addresses, isRecovering }: ProbeSituation): void {
    const isJudged = callId !== undefined && (service.hasStandbys || addresses.length > 0);
    const isPaused = isRecovering === true && addresses.length === 0;
    const placement = isJudged ? [callId, isPaused, ...addresses].join(' ') : '';
    if (placement === this.#placement) return;
    this.#placement = placement;
    this.#own.reset(isJudged && !isPaused);
    this.#request = undefined;
    this.#lostAt = undefined;
    const verdict = isJudged && this.#verdict?.callId === callId ? this.#verdict : undefined;
    // The same run keeps its verdict until there is a new one, so that an address does not return to it in between.
    if (verdict?.state !== 'unreachable') this.#verdict = verdict;
    else {
      const { isOutage: _isOutage, ...kept } = verdict;
      this.#verdict = kept;
    }
  }

  #updateRequest({ service, callId = 0, addresses: started }: ProbeSituation, now: number): void {
    // An address that is not on this machine belongs to someone else, and is never probed.
    const addresses = started.filter((one) => this.#own.isOnInterface(one));
    const { isRead, binding } = this.#own;
    const ports = addresses.length > 0 ? this.#own.ports : this.#own.standbyPorts(service);
    const before = this.#request;
    if (!isRead || (addresses.length === 0 && !service.hasStandbys)) {
      this.#request = undefined;
      if (isRead) this.#verdict = undefined;
      return;
    }
    const isSame = before?.addresses.join() === addresses.join() && before.ports.join() === ports.join();
    if (!isSame) this.#requestedAt = now;
    const serial = isSame ? before.serial : String(this.#nextId());
    const served = addresses.length > 0 ? this.#own.served : undefined;
    this.#request = { serial, callId, addresses, ports, ...defined({ binding, served }) };
  }

  #updateVerdict(situation: ProbeSituation, reports: Reports, now: number): void {
    const [request, { callId }] = [this.#request, situation];
    if (request === undefined || callId === undefined) return;
    // A hold-down is only for a fault that the sockets do not show.
    if (this.#own.absence === 'confirmed' || this.#holdDown?.callId !== callId) this.#holdDown = undefined;
    this.#followBinding(request);
    const found =
      request.addresses.length > 0
        ? this.#comparedWithBaseline(
            this.#judgeHolder(situation, request, reports, now),
            situation,
            request,
            reports,
            now,
          )
        : this.#judgeStandby(situation, request, reports, now);
    // A port may have stopped answering because it was closed or rebound on purpose, which only a new reading shows.
    const isNewFailure = found.state === 'unreachable' && this.#verdict?.state === 'reachable';
    this.#failedAt = isNewFailure ? (this.#failedAt ?? now) : undefined;
    if (this.#failedAt !== undefined && !this.#own.refresh(this.#failedAt)) return;
    const isPending = found.state === 'unverified' && found.reason === 'pending';
    this.#isRetesting &&= isPending;
    if (isPending && this.#verdict !== undefined) return;
    const scope = this.#baseline && this.#scopeOf(situation.self, request, reports);
    this.#verdict = {
      ...found,
      callId,
      ...defined({ scope }),
      ...(situation.service.isOnDemand === true && { isOnDemand: true }),
    };
  }

  #scopeOf(self: string, request: ProbeRequest, reports: Reports): VerdictScope {
    const { addresses } = request;
    const closed = addresses.filter((address) => {
      const { reached, misses } = evidenceAt(reports, self, request, address);
      return reached.length === 0 && misses.length > 0;
    });
    return { addresses, closed, ports: this.#own.clientPorts };
  }

  /**
   * While a procedure changes the service, it must keep serving the ports that it served, and must listen on a new address. At any other
   * time, either may be intended, so neither moves the address or counts as an outage.
   */
  #comparedWithBaseline(
    found: Reachability,
    { self }: ProbeSituation,
    request: ProbeRequest,
    reports: Reports,
    now: number,
  ): Reachability {
    if (this.#baseline === undefined || found.state === 'unreachable') return found;
    const { addresses, served = {} } = this.#baseline;
    if (this.#own.isEmpty && Object.keys(served).length > 0 && found.state !== 'reachable')
      return now < this.#requestedAt + firstSocketMs ? unverified('pending') : notListening([], []);
    const moved = this.#own.moved(served, request.addresses);
    if (moved !== undefined) return notListening(moved.sockets, [moved.address]);
    for (const address of request.addresses) {
      const { reached, isComplete } = evidenceAt(reports, self, request, address);
      if (reached.length > 0) continue;
      if (reports.size > 1 && !isComplete && now < this.#requestedAt + pendingMaxMs) return unverified('pending');
      if (!addresses.includes(address) && this.#own.ignores(address) && !this.#own.isShared(address))
        return notListening(this.#own.sockets, [address]);
    }
    return found;
  }

  /** Some servers, such as BIND, open a socket when the address arrives. Others, such as dnsmasq with `bind-interfaces`, do not. */
  #followBinding({ callId, addresses }: ProbeRequest): void {
    const { absence, binding } = this.#own;
    const before = this.#unbound?.callId === callId ? this.#unbound : undefined;
    const isHolder = addresses.length > 0;
    const asHolder = before?.asHolder === true || (isHolder && absence === 'confirmed');
    if (isHolder && before !== undefined && binding === 'address') this.#bindsOnArrival = true;
    else if (asHolder) this.#bindsOnArrival = false;
    this.#unbound = absence === undefined ? undefined : { callId, asHolder };
  }

  #judgeHolder(situation: ProbeSituation, request: ProbeRequest, reports: Reports, now: number): Reachability {
    const { service, self, others } = situation;
    const evidence = evidenceFor(reports, self, floatingTargets(self, request));
    const { reached, losses } = evidence;
    const isTotal = isTotalLoss(service, evidence);
    const isServing = reached.length > 0 && !isTotal;
    // The nodes may be kept from the floating address on purpose, so its own address must fail too.
    const atNode = evidenceFor(reports, self, ownTargets(self, request));
    const isMissed = reached.length === 0 && evidence.misses.length > 0 && atNode.reached.length === 0;
    const failures = losses.length > 0 ? losses : isMissed ? [...atNode.losses, ...atNode.misses] : [];
    this.#lostAt = failures.length > 0 ? (this.#lostAt ?? now) : undefined;
    this.#hasAnswered ||= isServing;
    if (isServing) this.#failedBefore = undefined;
    if (isServing && losses.length === 0) {
      this.#holdDown = undefined;
      return deniesRequests(reports, self, request) ? unverified('denied') : this.#verified(reached);
    }
    const open = this.#whyUnverified(situation, request, evidence, now);
    if (!isServing && (this.#own.absence === 'suspected' || (open === 'pending' && !isTotal)))
      return unverified('pending');
    if (!isServing && this.#own.absence === 'confirmed') {
      // The address of a service that has never listened on it may be meant for something else.
      const isOutage = isTotal || this.#own.hasListened;
      const hasContrast = others.values().some((one) => isListening(one.request?.binding));
      const isShared = service.sharesAddresses === true || request.addresses.some((one) => this.#own.isShared(one));
      if (isShared && !isOutage && !hasContrast) return unverified('shared-address');
      return {
        ...notListening(this.#own.sockets, request.addresses),
        ...(isOutage && { isOutage }),
        ...(hasContrast && { isAvoided: true }),
      };
    }
    const isAvoided = this.#hasContrast(situation, failures, isServing ? reached : [], now);
    if (losses.length === 0) return { state: 'unverified', reason: open, ...(isAvoided && { isAvoided }) };
    const [found, ports] = [noAnswer(losses), losses.map(({ target }) => target.port)];
    if (isTotal && !service.hasStandbys)
      this.#failedBefore = { ...unverified('failed-before'), callId: request.callId };
    if (isAvoided) this.#holdDown = new HoldDown(request.callId, found, ports, now);
    return { ...found, ...(isTotal && { isOutage: true }), ...(isAvoided && { isAvoided }) };
  }

  #verified(reached: readonly ProbeTarget[]): Reachability {
    const verifiedPorts = [...new Set(reached.map(({ port }) => `${port}/tcp`))];
    const unverifiedPorts = this.#own.clientPorts.filter((one) => !verifiedPorts.includes(one));
    return { state: 'reachable', verifiedPorts, ...(unverifiedPorts.length > 0 && { unverifiedPorts }) };
  }

  /**
   * Whether an observer that fails on a port here reaches a standby on that port, and on those that are `working` here. Its own
   * instance is behind no network, so this node must have reached that too, after the failure.
   */
  #hasContrast(
    { others }: ProbeSituation,
    failures: readonly Loss[],
    working: readonly ProbeTarget[],
    now: number,
  ): boolean {
    return failures.some(({ observers, target }) =>
      observers.some((observer) =>
        others.entries().some(([node, { request }]) => {
          const answers = ({ port }: ProbeTarget): boolean =>
            resultOf(others.get(observer) ?? {}, { node, port }, request) === 'reached';
          if (![target, ...working].every(answers)) return false;
          return node !== observer || this.#observer.hasReached(node, this.#lostAt ?? now);
        }),
      ),
    );
  }

  #judgeStandby(situation: ProbeSituation, request: ProbeRequest, reports: Reports, now: number): Reachability {
    const { service, self, others } = situation;
    const { absence, binding } = this.#own;
    const addresses = service.addresses.map(({ ip }) => ip);
    const peers = new Set(others.values().map((one) => one.request?.binding));
    if (absence !== undefined) {
      // Another instance shows how this one should behave.
      const isCertain =
        this.#unbound?.asHolder === true || peers.has('wildcard') || (peers.has('address') && binding !== 'elsewhere');
      if (isCertain && absence === 'suspected') return unverified('pending');
      if (isCertain) return { ...notListening(this.#own.sockets, addresses), isAvoided: true };
    }
    const withdrawn = this.#own.withdrawn(this.#servedByHolder, this.#servedAsStandby);
    if (withdrawn !== undefined) return { ...notListening(withdrawn.sockets, [withdrawn.address]), isAvoided: true };
    const evidence = evidenceFor(reports, self, ownTargets(self, request));
    const { reached, losses, misses } = evidence;
    if (this.#own.isEmpty && reached.length === 0 && Object.values(this.#servedByHolder).includes('wildcard')) {
      if (now >= this.#requestedAt + firstSocketMs) return { ...notListening([], []), isAvoided: true };
      if (losses.length === 0) return unverified('pending');
    }
    if (this.#holdDown?.isOver(evidence, worksOnHolder(reports), now) === true) this.#holdDown = undefined;
    if (losses.length > 0) {
      const isAvoided = isTotalLoss(service, evidence) || this.#holdDown !== undefined;
      return { ...noAnswer(losses), ...(isAvoided && { isAvoided }) };
    }
    if (this.#holdDown !== undefined) return this.#holdDown.verdict;
    const mayNotBind = absence !== undefined && peers.has('address');
    if (mayNotBind && !reports.values().some((one) => one.bindsOnArrival === true)) return unverified('no-socket');
    const hasContrast = misses.some(({ target }) => isKnownElsewhere(reports, self, addresses, target.port));
    // A firewall may admit only the floating address, so a node on which that has answered is not avoided.
    if (hasContrast)
      return { state: 'unverified', reason: 'only-others-reached', ...(!this.#hasAnswered && { isAvoided: true }) };
    return reached.length > 0
      ? { state: 'reachable' }
      : unverified(this.#whyUnverified(situation, request, evidence, now));
  }

  #whyUnverified({ others }: ProbeSituation, request: ProbeRequest, evidence: Evidence, now: number): UnverifiedReason {
    const { ports, binding } = this.#own;
    if (ports.length === 0) return isListening(binding) ? 'udp-only' : 'no-port';
    if (request.ports.length === 0) return 'floating-only';
    if (others.size === 0) return 'no-observer';
    if (evidence.isPaused) return 'paused';
    if (!evidence.isComplete && now < this.#requestedAt + pendingMaxMs) return 'pending';
    return evidence.misses.length > 0 ? 'never-reached' : 'no-observer';
  }
}

const evidenceAt = (reports: Reports, self: string, request: ProbeRequest, address: string): Evidence =>
  evidenceFor(reports, self, floatingTargets(self, { ...request, addresses: [address] }));

const worksOnHolder = (reports: Reports): boolean =>
  reports.entries().some(([node, { request }]) => {
    const { reached, losses } = evidenceFor(reports, node, floatingTargets(node, request));
    return reached.length > 0 && losses.length === 0;
  });

function notListening(sockets: readonly ServiceSocket[], addresses: readonly string[]): Unreachable {
  const cause =
    sockets.length === 0
      ? 'it has no listening socket'
      : `it listens on ${describeSockets(sockets)}, but not on ${addresses.join(', ')}`;
  return { state: 'unreachable', reason: 'not-listening', cause };
}

const noAnswer = (losses: readonly Loss[]): Unreachable => ({
  state: 'unreachable',
  reason: losses.every(({ failure }) => failure === 'rejected') ? 'http-error' : 'no-answer',
  cause: describeLosses(losses),
});

/** Nothing answers any longer. If a configured port is among the lost ones, other ports, such as one for metrics, do not count. */
function isTotalLoss({ ports }: ProbedService, { reached, losses }: Evidence): boolean {
  const isConfigured = ({ port }: ProbeTarget): boolean => ports.some((one) => one.port === port);
  if (losses.some(({ target }) => isConfigured(target))) return !reached.some(isConfigured);
  return losses.length > 0 && reached.length === 0;
}
