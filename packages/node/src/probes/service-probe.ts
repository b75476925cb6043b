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
} from '@systole/cib';
import { defined } from '@systole/kernel';
import type { ProbeEffect, ProbeInput, ProbeTarget } from './contract.ts';
import { describeLosses, type Evidence, evidenceFor, type Loss, ownTargets, type Reports } from './evidence.ts';
import { Observer } from './observer.ts';
import { isListening, OwnSockets } from './own-sockets.ts';
import type { ProbedService } from './probed-services.ts';
import { type ProbeReport, type ProbeRequest, resultOf, type ServedPorts } from './reports.ts';
import { confirmationMs, probeIntervalMs } from './timing.ts';

/** A standby cannot be tested at the floating address, so a failure only there counts against it for this long. */
const holdDownMs = 600_000;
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
  readonly isObserver: boolean;
  /** The reports of the other members. */
  readonly others: Reports;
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
  /** Whether the floating address has answered since it arrived on this node. */
  #hasAnswered = false;
  /** Since when the floating address has been known not to answer. */
  #lostAt: number | undefined;
  #holdDown: { readonly callId: number; readonly until: number; readonly cause: string } | undefined;
  /** What the floating addresses served when a holder last reported it. */
  #servedByHolder: ServedPorts = {};
  /** What a run on this node has been ready to serve without ever having an address. */
  #servedAsStandby: ServedPorts = {};
  /** The latest run that has had an address. */
  #heldIn: number | undefined;
  #isRetesting = false;

  /** `nextId` must not repeat while the daemon runs. */
  constructor(nextId: () => number) {
    this.#nextId = nextId;
  }

  get report(): ProbeReport {
    return { ...defined({ request: this.#request }), ...this.#observer.report };
  }

  /** Undefined unless this node has the floating address, or is a hot standby. */
  get verdict(): ReachabilityVerdict | undefined {
    return this.#verdict;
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
    // A node that is alone has nobody to be a control for.
    const observes = isObserver && requests.some(([node]) => node !== self);
    this.#observer.watch(service, self, new Map(observes ? requests : []));
    this.#updateVerdict(situation, reports(), now);
    if (this.#lostAt !== undefined) this.#observer.refresh(this.#lostAt);
    return this.#dueEffects(service.name, now);
  }

  /** A reload may change the sockets without a new start. The verdict stays until there is a new one. */
  retest(): void {
    this.#placement = '';
    this.#holdDown = undefined;
    this.#isRetesting = true;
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

  #dueEffects(service: string, now: number): readonly ProbeEffect[] {
    const effects: ProbeEffect[] = [];
    if (this.#readAt <= now) {
      const id = this.#nextId();
      this.#own.begin(id);
      effects.push({ type: 'readSockets', service, id });
    }
    if (this.#observer.wakeAt <= now) {
      const id = this.#nextId();
      effects.push({ type: 'probeService', service, id, targets: this.#observer.begin(id, now) });
    }
    return effects;
  }

  /** Nothing that was observed applies any longer once the instance restarts, or an address comes or goes. */
  #follow({ service, callId, addresses }: ProbeSituation): void {
    const isJudged = callId !== undefined && (service.isHotStandby || addresses.length > 0);
    const placement = isJudged ? [callId, ...addresses].join(' ') : '';
    if (placement === this.#placement) return;
    this.#placement = placement;
    this.#own.reset(isJudged);
    this.#request = undefined;
    this.#hasAnswered = false;
    this.#lostAt = undefined;
    const verdict = isJudged && this.#verdict?.callId === callId ? this.#verdict : undefined;
    // The same run keeps its verdict until there is a new one, so that an address does not return to it in between.
    if (verdict?.state !== 'unreachable') this.#verdict = verdict;
    else {
      const { isOutage: _isOutage, ...kept } = verdict;
      this.#verdict = kept;
    }
  }

  #updateRequest({ service, addresses: started }: ProbeSituation, now: number): void {
    // An address that is not on this machine belongs to someone else, and is never probed.
    const addresses = started.filter((one) => this.#own.isOnInterface(one));
    const { isRead, ports, binding } = this.#own;
    const before = this.#request;
    if (!isRead || (addresses.length === 0 && !service.isHotStandby)) {
      this.#request = undefined;
      if (isRead) this.#verdict = undefined;
      return;
    }
    const isSame = before?.addresses.join() === addresses.join() && before.ports.join() === ports.join();
    if (!isSame) this.#requestedAt = now;
    const serial = isSame ? before.serial : String(this.#nextId());
    const served = service.isHotStandby && addresses.length > 0 ? this.#own.served : undefined;
    this.#request = { serial, addresses, ports, ...defined({ binding, served }) };
  }

  #updateVerdict(situation: ProbeSituation, reports: Reports, now: number): void {
    const [request, { callId }] = [this.#request, situation];
    if (request === undefined || callId === undefined) return;
    // A hold-down is only for a fault that a standby cannot show.
    if (this.#own.absence === 'confirmed') this.#holdDown = undefined;
    const found =
      request.addresses.length > 0
        ? this.#judgeHolder(situation, request, reports, now)
        : this.#judgeStandby(situation, request, reports, now);
    const isPending = found.state === 'unverified' && found.reason === 'pending';
    this.#isRetesting &&= isPending;
    if (!isPending || this.#verdict === undefined) this.#verdict = { ...found, callId };
  }

  #judgeHolder(situation: ProbeSituation, request: ProbeRequest, reports: Reports, now: number): Reachability {
    const { service, self, others, callId = 0 } = situation;
    const { addresses, ports } = request;
    const targets = addresses.flatMap((address) => ports.map((port) => ({ node: self, address, port })));
    const evidence = evidenceFor(reports, self, targets);
    const { reached, losses } = evidence;
    const isTotal = isTotalLoss(service, evidence);
    this.#lostAt = isTotal ? (this.#lostAt ?? now) : undefined;
    if (reached.length > 0 && !isTotal) {
      this.#hasAnswered = true;
      this.#holdDown = undefined;
      return losses.length === 0 ? { state: 'reachable' } : noAnswer(losses);
    }
    const open = this.#whyUnverified(situation, evidence, now);
    if (this.#own.absence === 'suspected' || (open === 'pending' && !isTotal)) return unverified('pending');
    if (this.#own.absence === 'confirmed') {
      // The address of a service that has never listened on it may be meant for something else.
      const isOutage = isTotal || this.#own.hasListened;
      const hasContrast = others.values().some((one) => one.request?.binding === 'wildcard');
      return {
        ...notListening(this.#own.sockets, addresses),
        ...(isOutage && { isOutage }),
        ...(hasContrast && { isAvoided: true }),
      };
    }
    if (!isTotal) return unverified(open);
    const isLostAtNode = isTotalLoss(service, evidenceFor(reports, self, ownTargets(self, request)));
    const hasStopped = this.#hasAnswered || isLostAtNode;
    const isAvoided = hasStopped && this.#hasContrast(situation, losses, now);
    const found = noAnswer(losses);
    this.#holdDown = isAvoided && !isLostAtNode ? { callId, until: now + holdDownMs, cause: found.cause } : undefined;
    return { ...found, isOutage: true, ...(isAvoided && { isAvoided }) };
  }

  /**
   * Whether an observer that has lost the floating address reaches a standby. Its own instance is behind no network, so this node
   * must have reached that too, after the loss.
   */
  #hasContrast({ others }: ProbeSituation, losses: readonly Loss[], now: number): boolean {
    return losses.some(({ observers, target: { port } }) =>
      observers.some((observer) =>
        others.entries().some(([node, { request }]) => {
          if (resultOf(others.get(observer) ?? {}, { node, port }, request) !== 'reached') return false;
          return node !== observer || this.#observer.hasReached(node, this.#lostAt ?? now);
        }),
      ),
    );
  }

  #judgeStandby(situation: ProbeSituation, request: ProbeRequest, reports: Reports, now: number): Reachability {
    const { service, self, others, callId } = situation;
    const { absence, binding } = this.#own;
    if (absence !== undefined) {
      // Some servers, such as BIND, open a socket only when the address arrives. Another instance shows how this one should behave.
      const peers = new Set(others.values().map((one) => one.request?.binding));
      const isCertain = peers.has('wildcard') || (peers.has('address') && binding !== 'elsewhere');
      if (isCertain && absence === 'suspected') return unverified('pending');
      if (isCertain)
        return {
          ...notListening(
            this.#own.sockets,
            service.addresses.map(({ ip }) => ip),
          ),
          isAvoided: true,
        };
    }
    const withdrawn = this.#own.withdrawn(this.#servedByHolder, this.#servedAsStandby);
    if (withdrawn !== undefined) return { ...notListening(withdrawn.sockets, [withdrawn.address]), isAvoided: true };
    const evidence = evidenceFor(reports, self, ownTargets(self, request));
    if (
      this.#own.isEmpty &&
      evidence.reached.length === 0 &&
      Object.values(this.#servedByHolder).includes('wildcard')
    ) {
      if (now >= this.#requestedAt + firstSocketMs) return { ...notListening([], []), isAvoided: true };
      if (evidence.losses.length === 0) return unverified('pending');
    }
    if (isTotalLoss(service, evidence)) {
      this.#holdDown = undefined;
      return { ...noAnswer(evidence.losses), isAvoided: true };
    }
    const held = this.#holdDown;
    if (held !== undefined && held.callId === callId && now < held.until) {
      const cause = `${held.cause}, while it had the floating address`;
      return { state: 'unreachable', reason: 'no-answer', cause, isAvoided: true };
    }
    if (evidence.losses.length > 0) return noAnswer(evidence.losses);
    return evidence.reached.length > 0
      ? { state: 'reachable' }
      : unverified(this.#whyUnverified(situation, evidence, now));
  }

  #whyUnverified({ others }: ProbeSituation, evidence: Evidence, now: number): UnverifiedReason {
    const { ports, binding } = this.#own;
    if (ports.length === 0) return isListening(binding) ? 'udp-only' : 'no-port';
    if (others.size === 0) return 'no-observer';
    if (!evidence.isComplete && now < this.#requestedAt + pendingMaxMs) return 'pending';
    return evidence.hasUnknownFailure ? 'never-reached' : 'no-observer';
  }
}

function notListening(sockets: readonly ServiceSocket[], addresses: readonly string[]): Unreachable {
  const cause =
    sockets.length === 0
      ? 'it has no listening socket'
      : `it listens on ${describeSockets(sockets)}, but not on ${addresses.join(', ')}`;
  return { state: 'unreachable', reason: 'not-listening', cause };
}

const noAnswer = (losses: readonly Loss[]): Unreachable => ({
  state: 'unreachable',
  reason: 'no-answer',
  cause: describeLosses(losses),
});

/** Nothing answers any longer. If a configured port is among the lost ones, other ports, such as one for metrics, do not count. */
function isTotalLoss({ ports }: ProbedService, { reached, losses }: Evidence): boolean {
  const isConfigured = ({ port }: ProbeTarget): boolean => ports.some((one) => one.port === port);
  if (losses.some(({ target }) => isConfigured(target))) return !reached.some(isConfigured);
  return losses.length > 0 && reached.length === 0;
}
