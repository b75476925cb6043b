/** Probes the instances of one service in rounds, and confirms each failure before it reports it. */
import { defined } from '@systole/kernel';
import type { ProbeOutcome, ProbeTarget } from './contract.ts';
import { Denials } from './denials.ts';
import { Pacer } from './pacer.ts';
import type { ProbedService } from './probed-services.ts';
import {
  endpointOf,
  isFailure,
  type Observation,
  type ProbeReport,
  type ProbeRequest,
  type ProbeResult,
} from './reports.ts';
import { confirmations, nextAttemptAt, probeIntervalMs } from './timing.ts';

/** Bounds the published report, however often addresses and ports change. */
const knownMax = 200;

/** One target, for as long as its instance's request stays the same. */
interface Watch {
  readonly target: ProbeTarget;
  readonly serial: string;
  /** The port, in one run of the instance. It stays the same when the floating address comes or goes. */
  readonly listener: string;
  /** The target is the own address of a node that is also probed at a floating address. */
  readonly isControl: boolean;
  result?: ProbeResult;
  /** Consecutive failures. */
  failures: number;
  triedAt: number;
  /** When the latest successful round began. */
  reachedAt: number;
}

interface Destination {
  readonly pacer: Pacer;
  /** The listeners whose latest attempt has failed, each with its consecutive failures. */
  failing: ReadonlyMap<string, number>;
  /** The ports on which the node has ever answered. */
  readonly opened: Set<number>;
  /** The endpoints that have never answered there, each with its failures. They outlast a restart of the instance. */
  readonly closed: Map<string, number>;
}

const isSuccess = (outcome: ProbeOutcome): boolean => outcome === 'open' || outcome === 'passed';
const isConfirming = ({ failures }: Watch): boolean => failures > 0 && failures < confirmations;

export class Observer {
  #watches: ReadonlyMap<string, Watch> = new Map();
  /** The endpoints that were reached, oldest first, each with the health check that has passed there. */
  readonly #known = new Map<string, string | undefined>();
  readonly #denials = new Denials();
  #round: { readonly id: number; readonly watches: readonly Watch[] } | undefined;
  #beganAt = -Infinity;
  #dueAt = Infinity;
  #regularAt = -Infinity;
  /** The next round must include every node that is not paused. */
  #isUrgent = false;
  readonly #destinations = new Map<string, Destination>();

  get wakeAt(): number {
    return this.#round === undefined && this.#watches.size > 0 ? this.#dueAt : Infinity;
  }

  get report(): Pick<ProbeReport, 'observations' | 'known'> {
    const all = [...this.#watches.values()];
    // A doubt is worth a message only if it could be mistaken for a contrast with a confirmed failure.
    const hasLoss = all.some(({ result, target }) => isFailure(result) && this.#known.has(endpointOf(target)));
    const observationOf = (watches: readonly Watch[]): Observation => ({
      serial: watches[0]?.serial ?? '',
      results: Object.fromEntries(
        watches.map(({ target, result = 'error', failures }) => [
          endpointOf(target),
          result === 'reached' && failures > 0 && hasLoss ? 'doubtful' : result,
        ]),
      ),
      ...(watches.some(({ target }) => this.#denials.isNew(target)) && { isDenied: true }),
    });
    const byNode = Map.groupBy(
      all.filter(({ result }) => result !== undefined),
      ({ target }) => target.node,
    );
    return {
      ...(byNode.size > 0 && {
        observations: Object.fromEntries([...byNode].map(([node, watches]) => [node, observationOf(watches)])),
      }),
      ...(this.#known.size > 0 && { known: [...this.#known.keys()] }),
    };
  }

  /** Whether a round that began at that time or later has reached the node at its own address. */
  hasReached(node: string, since: number): boolean {
    return this.#watches
      .values()
      .some(
        ({ target, result, failures, reachedAt }) =>
          target.node === node &&
          target.address === undefined &&
          result === 'reached' &&
          failures === 0 &&
          reachedAt >= since,
      );
  }

  /** Follows the members' requests. A hot standby on this node is probed too, which shows whether this node can connect at all. */
  watch(service: ProbedService, self: string, requests: ReadonlyMap<string, ProbeRequest>): void {
    const watches = new Map<string, Watch>();
    for (const [node, { serial, callId, addresses, ports }] of requests) {
      // Whatever a request says, only the service's configured addresses are contacted.
      const floating = service.addresses.map(({ ip }) => ip).filter((ip) => node !== self && addresses.includes(ip));
      const add = (port: number, address?: string): Watch => {
        const isControl = address === undefined && floating.length > 0;
        // One request for each instance is enough.
        const runsCheck = address !== undefined || (addresses.length === 0 && node !== self);
        const check = runsCheck ? service.ports.find((one) => one.port === port)?.check : undefined;
        const target = { node, port, ...defined({ address, check }) };
        const key = JSON.stringify([serial, target]);
        // One attempt is enough to show that a closed path is still closed.
        const failures = Math.min(this.#destination(node).closed.get(endpointOf(target)) ?? 0, confirmations - 1);
        const untried = { failures, triedAt: -Infinity, reachedAt: -Infinity };
        const watch = this.#watches.get(key) ?? {
          target,
          serial,
          listener: `${callId} ${port}`,
          isControl,
          ...untried,
        };
        if (!this.#watches.has(key)) this.#dueAt = -Infinity;
        watches.set(key, watch);
        return watch;
      };
      for (const port of ports) {
        const atFloating = floating.map((address) => add(port, address));
        // A holder's own address is needed as a baseline for its time as a standby, and to explain a floating address that never answers.
        const needsOwn =
          floating.length === 0 ||
          !this.#known.has(endpointOf({ node, port })) ||
          atFloating.some((one) => this.#isNeverReached(one));
        if (service.hasStandbys && needsOwn) add(port);
      }
    }
    this.#watches = watches;
  }

  #isNeverReached({ target, result }: Watch): boolean {
    return isFailure(result) && !this.#known.has(endpointOf(target));
  }

  forgetDenials(): void {
    this.#denials.clear();
  }

  /** Makes a round due, unless one for all nodes has begun since that time. */
  refresh(since: number): void {
    if (this.#beganAt < since) [this.#dueAt, this.#isUrgent] = [-Infinity, true];
  }

  /** Returns no targets if no node is due, and then no round has begun. */
  begin(id: number, now: number): readonly ProbeTarget[] {
    const isForAll = this.#isUrgent || now >= this.#regularAt;
    const watches = [...Map.groupBy(this.#watches.values(), ({ target }) => target.node)].flatMap(([node, all]) => {
      const { pacer } = this.#destination(node);
      const isNew = all.some(({ triedAt }) => triedAt === -Infinity);
      if (!isNew && !(isForAll && pacer.isDue(now, this.#isUrgent))) return [];
      const chosen = [...Map.groupBy(all, ({ target }) => target.port).values()].flatMap((one) => this.#choose(one));
      pacer.begin(chosen.length, now);
      return chosen;
    });
    if (isForAll) [this.#beganAt, this.#regularAt] = [now, nextAttemptAt(now, probeIntervalMs)];
    this.#isUrgent = false;
    this.#dueAt = watches.length > 0 ? Infinity : this.#regularAt;
    this.#round = watches.length > 0 ? { id, watches } : undefined;
    for (const watch of watches) watch.triedAt = now;
    return watches.map(({ target }) => {
      const { check: _check, ...connection } = target;
      return this.#denials.mayRequest(target, now) ? target : connection;
    });
  }

  /** Among the watches of one port on one node. Once a control has a result, it adds no connection: it rests, or takes turns. */
  #choose(watches: readonly Watch[]): readonly Watch[] {
    const control = watches.find(({ isControl }) => isControl);
    if (control?.result === undefined || control.result === 'paused' || isConfirming(control)) return watches;
    const others = watches.filter((one) => one !== control);
    const hasTurn = others.every((one) => this.#isNeverReached(one) && one.triedAt >= control.triedAt);
    return hasTurn ? [control] : others;
  }

  #destination(node: string): Destination {
    const destination = this.#destinations.get(node) ?? {
      pacer: new Pacer(),
      failing: new Map(),
      opened: new Set(),
      closed: new Map(),
    };
    this.#destinations.set(node, destination);
    return destination;
  }

  end(id: number, outcomes: readonly ProbeOutcome[], now: number): void {
    if (this.#round?.id !== id) return;
    const attempts = this.#round.watches.map((watch, index) => ({
      watch,
      outcome: this.#interpret(watch, outcomes[index] ?? 'error'),
    }));
    for (const [node, own] of Map.groupBy(attempts, ({ watch }) => watch.target.node)) this.#endAt(node, own, now);
    this.#round = undefined;
    const isRetry = this.#watches.values().some(isConfirming);
    this.#isUrgent ||= isRetry;
    this.#dueAt = Math.min(this.#dueAt, isRetry ? nextAttemptAt(now, probeIntervalMs, true) : this.#regularAt);
  }

  /** A check that has never passed from here may be meant only for its own node. */
  #interpret(watch: Watch, outcome: ProbeOutcome): ProbeOutcome {
    const hasPassed = this.#known.get(endpointOf(watch.target)) === watch.target.check;
    const isPrivate = outcome === 'denied' || (outcome === 'rejected' && !hasPassed);
    if (isPrivate) this.#denials.add(watch.target, hasPassed, watch.triedAt);
    if (outcome === 'passed') this.#denials.delete(watch.target);
    return isPrivate ? 'open' : outcome;
  }

  #endAt(node: string, attempts: readonly { watch: Watch; outcome: ProbeOutcome }[], now: number): void {
    const destination = this.#destination(node);
    const { pacer, failing, opened } = destination;
    const failed = attempts.flatMap(({ watch, outcome }) => (isSuccess(outcome) || outcome === 'error' ? [] : watch));
    // A rate limit can only close a path that has been open.
    const fresh = failed.filter(
      ({ failures, listener, target }) => failures === 0 && !failing.has(listener) && opened.has(target.port),
    );
    if (fresh.some(({ isControl }) => !isControl)) {
      if (!pacer.failed()) return this.#pause(node);
    } else if (fresh.length === 0 && attempts.some(({ outcome }) => isSuccess(outcome))) pacer.succeeded(now);
    else pacer.skipped();
    const counted = failed.filter(({ isControl }) => !isControl);
    // A node that has just lost the floating address shows immediately whether its own address has the same fault.
    for (const watch of counted)
      if (watch.failures === 0 && watch.target.address === undefined) watch.failures = failing.get(watch.listener) ?? 0;
    for (const { watch, outcome } of attempts) this.#record(watch, outcome);
    destination.failing = new Map(counted.map(({ listener, failures }) => [listener, failures]));
  }

  /** Nothing is known about the node during a pause, except what had already failed. */
  #pause(node: string): void {
    for (const watch of this.#watches.values())
      if (watch.target.node === node && !isFailure(watch.result)) [watch.result, watch.failures] = ['paused', 0];
  }

  #record(watch: Watch, outcome: ProbeOutcome): void {
    const endpoint = endpointOf(watch.target);
    const { opened, closed } = this.#destination(watch.target.node);
    if (outcome !== 'open' && outcome !== 'passed' && outcome !== 'denied') {
      watch.failures += 1;
      if (outcome !== 'error' && !this.#known.has(endpoint)) closed.set(endpoint, watch.failures);
      if (watch.failures >= confirmations) watch.result = outcome;
      return;
    }
    watch.result = 'reached';
    watch.failures = 0;
    watch.reachedAt = watch.triedAt;
    opened.add(watch.target.port);
    closed.delete(endpoint);
    this.#known.set(endpoint, outcome === 'passed' ? watch.target.check : this.#known.get(endpoint));
    const [oldest = ''] = this.#known.keys();
    if (this.#known.size > knownMax) this.#known.delete(oldest);
  }
}
