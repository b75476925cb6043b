/**
 * Feeds the availability record. Evaluating a CIB must not delay a failover, so each relevant change is only queued,
 * with its time. CIBs are immutable, which makes that free. The queue is evaluated a moment later.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AvailabilityRecord, EventRow } from '@systole/api';
import { type Cib, policyInput, proceduresIn } from '@systole/cib';
import { epoch } from '@systole/kernel';
import { readClusterState, servicesIn } from '@systole/pe';
import { progressOf } from '@systole/procedures/driven-record';
import type { EventSource } from '@systole/status/change-times';
import { configuredServices } from '@systole/status/configured-services';
import { withoutEmptyProbes } from '@systole/status/empty-probes';
import { clientOutages, isCutOffFromServer, withClientOutages } from '@systole/status/reachability';
import type { StatusSources } from '@systole/status/status-sources';
import type { AvailabilityFile } from './storage/availability-file.ts';
import { touchEveryMs } from './storage/journal.ts';

const delayMs = 2000;
/** Evaluation may use at most 1/20 of the time. */
const timeShare = 20;
/** When the queue is full, the state that lasted for the shortest time is dropped. */
const queueMax = 32;
const relevantEvents: ReadonlySet<string> = new Set(['node.lost', 'node.joined', 'resource.failed', 'operation.done']);

interface Snapshot {
  readonly at: number;
  /** Undefined while this node does not know the state of the cluster. */
  readonly cib: Cib | undefined;
  events: readonly EventRow[];
}

type Sources = Pick<StatusSources, 'node' | 'wall' | 'timeZone'> & {
  readonly events: EventSource;
  readonly problem: (error: Error) => void;
};

export class AvailabilityRecorder {
  readonly #sources: Sources;
  readonly #file: AvailabilityFile;
  readonly #queue: Snapshot[] = [];
  readonly #ticks: NodeJS.Timeout;
  #events: EventRow[] = [];
  #cib: Cib | undefined;
  #timer: NodeJS.Timeout | undefined;
  #costMs = 0;
  /** A crash loop ends, and a failing health check becomes an outage, without a change to the CIB. */
  #dependsOnTime = false;

  constructor(sources: Sources, file: AvailabilityFile) {
    this.#sources = sources;
    this.#file = file;
    this.#ticks = setInterval(() => void file.save(this.#queue[0]?.at ?? sources.wall()), touchEveryMs).unref();
    sources.events.listen((row) => {
      if (this.#cib !== undefined && relevantEvents.has(row.event)) this.#events.push(row);
    });
  }

  /** It lags behind the CIB by a few seconds. */
  get interruptions(): ReadonlyMap<string, number> {
    return this.#file.ledger.interruptions;
  }

  get waits(): ReadonlyMap<string, number> {
    return this.#file.ledger.waits;
  }

  wasInService(name: string): boolean {
    return this.#file.ledger.wasInService(name);
  }

  /** Called after every turn. */
  update(): void {
    const [before, cib] = [this.#cib, this.#knownCib()];
    this.#cib = cib;
    if (cib !== before && (cib === undefined || before === undefined || mayDiffer(before, cib))) this.#enqueue();
  }

  async current(): Promise<AvailabilityRecord> {
    if (this.#dependsOnTime) this.#enqueue();
    for (let left = this.#queue.length; left > 0; left--) {
      this.#evaluateNext();
      await nextTurn();
    }
    return this.#file.ledger.record;
  }

  async close(): Promise<void> {
    await this.current();
    clearInterval(this.#ticks);
    clearTimeout(this.#timer);
    await this.#file.close(this.#sources.wall());
  }

  /** Recording begins once the node has joined, and continues through the brief uncertainty of a membership change. */
  #knownCib(): Cib | undefined {
    const { cib, self, controller } = this.#sources.node;
    const { quorum, isAgreed } = controller.state;
    if (isCutOffFromServer(cib)) return undefined;
    if (this.#cib !== undefined) return quorum === 'lost' ? undefined : cib;
    const hasJoined = cib.status.nodes.some(({ name, join }) => name === self && join === 'member');
    return quorum === 'held' && isAgreed && hasJoined ? cib : undefined;
  }

  #enqueue(): void {
    this.#queue.push({ at: Math.round(this.#sources.wall()), cib: this.#cib, events: this.#events });
    this.#events = [];
    if (this.#queue.length > queueMax) dropShortest(this.#queue);
    this.#schedule();
  }

  #schedule(): void {
    this.#timer ??= setTimeout(() => void this.#flush(), Math.max(delayMs, this.#costMs * timeShare)).unref();
  }

  async #flush(): Promise<void> {
    this.#costMs = 0;
    await this.current();
    this.#timer = undefined;
    if (this.#dependsOnTime || this.#queue.length > 0) this.#schedule();
    if (this.#file.hasChanges) await this.#file.save(this.#sources.wall());
  }

  #evaluateNext(): void {
    const snapshot = this.#queue.shift();
    if (snapshot === undefined) return;
    const { at, cib, events } = snapshot;
    this.#dependsOnTime = false;
    if (cib === undefined) return this.#file.ledger.suspend(at);
    const began = performance.now();
    try {
      const input = policyInput(withoutEmptyProbes(cib), true);
      const primitives = servicesIn(readClusterState(input, { now: epoch(at), timeZone: this.#sources.timeZone }));
      const { services, isToleratingCheck } = configuredServices(cib, primitives, at);
      const circumstances = { services, rolledBackSince: rolledBackSince(cib) };
      this.#file.ledger.observe(at, withClientOutages(cib, primitives), events, circumstances);
      this.#dependsOnTime = isToleratingCheck || primitives.values().some(({ state }) => state === 'crash-loop');
    } catch (error) {
      // Every member evaluates the same CIB, so an exception here must not stop the daemon.
      this.#file.ledger.suspend(at);
      this.#sources.problem(error as Error);
    }
    this.#costMs += performance.now() - began;
  }
}

/** When the earliest procedure began that is being rolled back. */
function rolledBackSince({ status }: Cib): number | undefined {
  const starts = proceduresIn(status).flatMap((one) =>
    progressOf(one)?.rollback === undefined ? [] : one.startedAt * 1000,
  );
  return starts.length === 0 ? undefined : Math.min(...starts);
}

/** Node attributes change often, and except for the probes' verdicts, affect a service only through a later operation. */
const mayDiffer = (a: Cib, b: Cib): boolean =>
  a.configuration !== b.configuration ||
  a.status.tickets !== b.status.tickets ||
  b.status.nodes.some((node, index) =>
    (['history', 'inCluster', 'controller', 'join'] as const).some((key) => node[key] !== a.status.nodes[index]?.[key]),
  ) ||
  JSON.stringify([...clientOutages(a)]) !== JSON.stringify([...clientOutages(b)]);

function dropShortest(queue: Snapshot[]): void {
  const durations = queue.map(({ at }, index) => (queue[index + 1]?.at ?? Infinity) - at);
  const index = durations.indexOf(Math.min(...durations));
  const [dropped] = queue.splice(index, 1);
  const next = queue[index];
  if (dropped !== undefined && next !== undefined) next.events = [...dropped.events, ...next.events];
}
