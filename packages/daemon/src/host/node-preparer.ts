/** Keeps this node prepared for the databases: before their agents start a server, and whenever a definition changes. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Cib,
  type FactRequest,
  factUpdate,
  nodeFacts,
  type PreparationReport,
  resourceIdOf,
  statedFor,
} from '@systole/cib';
import { nodeState } from '@systole/crm';
import type { StartProcess } from '@systole/kernel';
import { sharedStatePath } from '@systole/machine/databases/shared-state';
import type { Preparation, Prepared } from '@systole/procedures/preparation-task';
import {
  awaitedApplications,
  ongoingPreparation,
  preparationBefore,
  preparationKey,
  type PreparedDatabase,
  preparedDatabases,
  reportOf,
} from '@systole/services/preparation';
import type { Backend } from '../http/request/backend.ts';
import type { PeriodicCheck } from './runtime/periodic-check.ts';

const tickMs = 200;
/** A preparation that has failed is repeated after a second, and then at doubling intervals up to this one. */
const retryMs = { first: 1000, max: 60_000 };
/** A statement on the primary may wait for a standby indefinitely. */
const ongoingTimeoutMs = 60_000;
/** The part of an action's timeout that the preparation may take. */
const timeoutShare = 0.5;
/** A problem is stored in the CIB. */
const problemCharactersMax = 1000;

export interface PreparerParts {
  readonly node: { readonly self: string; readonly cib: Cib };
  /** Whether the node's CIB is the cluster's. */
  readonly isCurrent: () => boolean;
  /** Only for feature set 16: null after a downgrade of the package, whose task program does not know the task. */
  readonly prepare: (preparation: Preparation, timeoutMs: number, signal: AbortSignal) => Promise<Prepared | null>;
  readonly publish: (update: FactRequest) => Promise<unknown>;
  readonly record: Backend['record'];
}

interface Outcome {
  readonly key: string;
  readonly report: PreparationReport;
  /** Present after a failure. */
  readonly retry?: { readonly at: number; readonly afterMs: number };
}

export class NodePreparer {
  readonly #parts: PreparerParts;
  /** By primitive. */
  readonly #outcomes = new Map<string, Outcome>();
  readonly #running = new Map<string, { readonly done: Promise<unknown>; readonly abort: () => void }>();
  /** The CIB in which nothing was due. */
  #idleIn: Cib | undefined;
  #isPublishing = false;

  constructor(parts: PreparerParts) {
    this.#parts = parts;
  }

  get periodicCheck(): PeriodicCheck {
    const { node } = this.#parts;
    const isNeeded = (): boolean =>
      node.cib !== this.#idleIn && this.#outcomes.size + preparedDatabases(node.cib.configuration).length > 0;
    return { intervalMs: tickMs, isNeeded, run: () => this.#update() };
  }

  /** The `BeforeAction` of the resource manager's processes. */
  beforeAction({ action, timeoutMs }: StartProcess): Promise<string | undefined> | undefined {
    if (action === undefined) return undefined;
    const { cib, self } = this.#parts.node;
    const [{ operation }, id] = [action, resourceIdOf(action.resource)];
    const databases = preparedDatabases(cib.configuration);
    const waitMs = Math.ceil(timeoutMs * timeoutShare);
    const own = databases.find(({ resource }) => resource === id);
    if (own !== undefined && operation === 'reload-agent') return this.#until(() => this.#isApplied(own), waitMs);
    const preparation = own && preparationBefore(cib, self, own, operation);
    if (preparation !== undefined) return this.#prepareFor(preparation, waitMs);
    const needed = operation === 'start' ? databases.filter(({ clients }) => clients.includes(id)) : [];
    return this.#until(() => needed.every((one) => this.#isUsable(one)), waitMs);
  }

  async #prepareFor(preparation: Preparation, timeoutMs: number): Promise<string | undefined> {
    const running = this.#running.get(preparation.resource);
    running?.abort();
    const { problem, blocksStart } = await this.#run(preparation, timeoutMs, running?.done);
    return blocksStart === true ? `cannot prepare this node: ${problem}` : undefined;
  }

  /** The agent reports what is still missing afterwards. */
  #until(isReady: () => boolean, waitMs: number): Promise<undefined> | undefined {
    const poll = async (): Promise<undefined> => {
      for (const end = performance.now() + waitMs; !isReady() && performance.now() < end;) await sleep(tickMs);
      return undefined;
    };
    return isReady() ? undefined : poll();
  }

  /** A reload may be the first action to use the credentials. */
  #isApplied(database: PreparedDatabase): boolean {
    const { cib, self } = this.#parts.node;
    const isNeeded = 'credentials' in database.parameters && ongoingPreparation(cib, self, database) !== undefined;
    const report = this.#outcomes.get(database.resource)?.report;
    return !isNeeded || (report !== undefined && (report.fingerprint !== undefined || report.problem === undefined));
  }

  /** This node has the logins, and the accounts exist. */
  #isUsable(database: PreparedDatabase): boolean {
    const { cib, self } = this.#parts.node;
    return !awaitedApplications(cib, database).some(({ node, role }) => node === self || role === 'primary');
  }

  #update(): void {
    const { node, isCurrent } = this.#parts;
    const { cib, self } = node;
    if (!isCurrent() || nodeState(cib, self)?.inCluster !== 'true') return;
    const databases = preparedDatabases(cib.configuration);
    for (const id of this.#outcomes.keys())
      if (!databases.some(({ resource }) => resource === id)) this.#outcomes.delete(id);
    let isWaiting = this.#running.size > 0;
    for (const database of databases) {
      const wanted = ongoingPreparation(cib, self, database);
      if (wanted === undefined || this.#running.has(wanted.resource)) continue;
      const { key, report, retry } = this.#outcomes.get(wanted.resource) ?? {};
      const isDue = key !== preparationKey(wanted, report?.fingerprint) || performance.now() >= (retry?.at ?? Infinity);
      if (isDue) void this.#run(wanted, ongoingTimeoutMs);
      isWaiting ||= isDue || retry !== undefined;
    }
    const reports = [...this.#outcomes].map(([resource, { report }]) => [resource, report] as const);
    const update = factUpdate(cib, self, statedFor(nodeFacts.preparation, reports));
    this.#idleIn = isWaiting || update !== undefined ? undefined : cib;
    if (update === undefined || this.#isPublishing) return;
    this.#isPublishing = true;
    // If the report is refused, it still differs, and is sent again.
    void this.#parts.publish(update).finally(() => (this.#isPublishing = false));
  }

  #run(preparation: Preparation, timeoutMs: number, earlier?: Promise<unknown>): Promise<Prepared> {
    const { resource, moment } = preparation;
    const controller = new AbortController();
    const work = async (): Promise<Prepared> => {
      await earlier;
      const prepared = await this.#parts
        .prepare(preparation, timeoutMs, controller.signal)
        .then((answer) => answer ?? Promise.reject(new Error('the package has been downgraded; restart the daemon')))
        .catch((error: unknown): Prepared => ({
          changes: [],
          problem: (error as Error).message,
          ...(moment === 'start' && existsSync(sharedStatePath(resource)) && { blocksStart: true }),
        }));
      if (!controller.signal.aborted) this.#note(preparation, prepared);
      if (this.#running.get(resource) === running) this.#running.delete(resource);
      this.#idleIn = undefined;
      return prepared;
    };
    const running = { done: work(), abort: () => controller.abort() };
    this.#running.set(resource, running);
    return running.done;
  }

  #note(preparation: Preparation, prepared: Prepared): void {
    const { service, resource } = preparation;
    const { record } = this.#parts;
    const before = this.#outcomes.get(resource);
    const problem = prepared.problem?.slice(0, problemCharactersMax);
    const key = preparationKey(preparation, prepared.fingerprint);
    const afterMs =
      before?.retry && before.key === key ? Math.min(2 * before.retry.afterMs, retryMs.max) : retryMs.first;
    this.#outcomes.set(resource, {
      key,
      report: { ...reportOf(preparation, prepared), ...(problem !== undefined && { problem }) },
      ...(problem !== undefined && { retry: { at: performance.now() + afterMs, afterMs } }),
    });
    if (prepared.changes.length > 0)
      record('info', 'database.prepared', `prepared this node for ${service}: ${prepared.changes.join('; ')}`, {
        resource,
      });
    if (problem !== undefined && problem !== before?.report.problem)
      record('warn', 'database.unprepared', `cannot prepare this node for ${service}: ${problem}`, { resource });
  }
}
