/** Probes the instances of one service in rounds, and confirms each failure before it reports it. */
import { defined } from '@systole/kernel';
import type { ProbeOutcome, ProbeTarget } from './contract.ts';
import type { ProbedService } from './probed-services.ts';
import {
  endpointOf,
  isFailure,
  type Observation,
  type ProbeReport,
  type ProbeRequest,
  type ProbeResult,
} from './reports.ts';
import { confirmations, nextAttemptAt } from './timing.ts';

/** Bounds the published report, however often addresses and ports change. */
const knownMax = 200;

/** One target, for as long as its instance's request stays the same. */
interface Watch {
  readonly target: ProbeTarget;
  readonly serial: string;
  result?: ProbeResult;
  /** Consecutive failures. */
  failures: number;
  /** When the latest successful round began. */
  reachedAt: number;
  /** The server does not let this node pass its check, and might log an error for every attempt. */
  skipsCheck: boolean;
}

export class Observer {
  #watches: ReadonlyMap<string, Watch> = new Map();
  /** The endpoints that were reached, oldest first, each with the health check that has passed there. */
  readonly #known = new Map<string, string | undefined>();
  #round: { readonly id: number; readonly watches: readonly Watch[] } | undefined;
  #beganAt = -Infinity;
  #dueAt = Infinity;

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
        ({ target, failures, reachedAt }) =>
          target.node === node && target.address === undefined && failures === 0 && reachedAt >= since,
      );
  }

  /** Follows the members' requests. A hot standby on this node is probed too, which shows whether this node can connect at all. */
  watch(service: ProbedService, self: string, requests: ReadonlyMap<string, ProbeRequest>): void {
    const watches = new Map<string, Watch>();
    for (const [node, { serial, addresses, ports }] of requests) {
      // Whatever a request says, only the service's configured addresses are contacted.
      const floating = service.addresses.map(({ ip }) => ip).filter((ip) => node !== self && addresses.includes(ip));
      for (const address of service.isHotStandby ? [...floating, undefined] : floating) {
        // One request for each instance is enough.
        const runsCheck = address !== undefined || (addresses.length === 0 && node !== self);
        for (const port of ports) {
          const check = runsCheck ? service.ports.find((one) => one.port === port)?.check : undefined;
          const target = { node, port, ...defined({ address, check }) };
          const key = JSON.stringify([serial, target]);
          const fresh = { target, serial, failures: 0, reachedAt: -Infinity, skipsCheck: false };
          watches.set(key, this.#watches.get(key) ?? fresh);
          if (!this.#watches.has(key)) this.#dueAt = -Infinity;
        }
      }
    }
    this.#watches = watches;
  }

  /** Makes a round due, unless one has begun since that time. */
  refresh(since: number): void {
    if (this.#beganAt < since) this.#dueAt = -Infinity;
  }

  begin(id: number, now: number): readonly ProbeTarget[] {
    const watches = [...this.#watches.values()];
    this.#round = { id, watches };
    this.#beganAt = now;
    this.#dueAt = Infinity;
    return watches.map(({ target, skipsCheck }) => {
      const { check: _check, ...connection } = target;
      return skipsCheck ? connection : target;
    });
  }

  end(id: number, outcomes: readonly ProbeOutcome[], now: number): void {
    if (this.#round?.id !== id) return;
    for (const [index, watch] of this.#round.watches.entries()) this.#record(watch, outcomes[index] ?? 'error');
    this.#round = undefined;
    const isConfirming = this.#watches.values().some(({ failures }) => failures > 0 && failures < confirmations);
    this.#dueAt = Math.min(this.#dueAt, nextAttemptAt(now, isConfirming));
  }

  #record(watch: Watch, outcome: ProbeOutcome): void {
    const { check } = watch.target;
    const endpoint = endpointOf(watch.target);
    const passed = this.#known.get(endpoint);
    // A check that has never passed from here may be meant only for its own node.
    const isPrivate = outcome === 'denied' || (outcome === 'rejected' && passed !== check);
    if (outcome !== 'open' && outcome !== 'passed' && !isPrivate) {
      watch.failures += 1;
      if (watch.failures >= confirmations) watch.result = outcome;
      return;
    }
    watch.result = 'reached';
    watch.failures = 0;
    watch.reachedAt = this.#beganAt;
    watch.skipsCheck ||= isPrivate;
    this.#known.set(endpoint, outcome === 'passed' ? check : passed);
    const [oldest = ''] = this.#known.keys();
    if (this.#known.size > knownMax) this.#known.delete(oldest);
  }
}
