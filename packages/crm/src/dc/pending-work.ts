/**
 * Tracks the operations that were in flight when the DC last asked for a plan: which actions wait for them, whether any
 * has finished since, and the timeouts of those that another DC requested.
 */
import { type Cib, configuredNames, type ResourceNames } from '@systole/cib';
import type { Transition } from '@systole/pe';
import type { CrmContext } from '../contract/crm-context.ts';
import { report } from '../contract/reports.ts';
import { type HeldAction, holdBack } from './hold-back.ts';
import { needlessWaits } from './needless-waits.ts';
import {
  affectsOthers,
  asInFlight,
  type InFlight,
  isMigration,
  operationsInFlight,
  type Ordered,
  withCommandsPending,
} from './in-flight.ts';

const timerPrefix = 'te.inherited.';
/** The timeout for an inherited operation on a resource that the policy engine does not know. */
const timeoutDefaultMs = 60_000;
const timerMaxMs = 2 ** 31 - 1;

/**
 * An operation that was in flight during planning has finished. `isUrgent` is true if more than monitors may be waiting
 * for a new plan.
 */
export interface Finished {
  readonly reason: string;
  readonly isUrgent: boolean;
}

export interface PendingWorkSources {
  /**
   * The CIB as the policy engine sees it: a node in its grace period is present, and its operations may still finish.
   */
  readonly cib: () => Cib;
  readonly ordered: () => readonly Ordered[];
  readonly unfencedMigrations: () => readonly InFlight[];
}

export class PendingWork {
  readonly #context: CrmContext;
  readonly #sources: PendingWorkSources;
  /** The operations that were in flight when the plan was requested and have not finished yet. */
  #watched: readonly InFlight[] = [];
  /** All operations that were in flight when the plan was requested. */
  #plannedAround: readonly InFlight[] = [];
  #held: readonly HeldAction[] = [];
  #finished: readonly InFlight[] = [];
  /** Inherited operations whose timer is running, by id. */
  readonly #timed = new Map<string, InFlight>();
  /** Ids of operations that have a pending record, and whose result is no longer expected. */
  readonly #overdue = new Set<string>();
  /** Ids of operations whose wait for a health check has been cancelled. */
  readonly #hurried = new Set<string>();

  constructor(context: CrmContext, sources: PendingWorkSources) {
    this.#context = context;
    this.#sources = sources;
  }

  get held(): readonly HeldAction[] {
    return this.#held;
  }

  /**
   * The operations in flight. A live migration is never given up, because the resource may move as long as its source
   * is a member.
   */
  inFlight(): readonly InFlight[] {
    const awaited = operationsInFlight(this.#sources.cib(), this.#sources.ordered()).filter(
      ({ id, operation }) => !this.#overdue.has(id) || isMigration(operation),
    );
    return [...awaited, ...this.#sources.unfencedMigrations()];
  }

  /** Records the operations in flight, and returns the CIB to plan for. */
  beginPlan(): Cib {
    const cib = this.#sources.cib();
    const present = new Set(operationsInFlight(cib, this.#sources.ordered()).map(({ id }) => id));
    for (const id of this.#overdue) if (!present.has(id)) this.#overdue.delete(id);
    for (const id of this.#hurried) if (!present.has(id)) this.#hurried.delete(id);
    for (const id of this.#timed.keys()) if (!present.has(id)) this.#stopTimer(id);
    this.#plannedAround = this.inFlight();
    this.#watched = this.#plannedAround;
    this.#finished = [];
    return withCommandsPending(cib, this.#sources.ordered());
  }

  /** Returns the part of the plan that can be executed now. */
  takePlan(planned: Transition): Transition {
    const { transition, held } = holdBack(planned, this.#plannedAround, this.#sources.cib());
    this.#held = held;
    for (const one of this.#watched) if (one.isInherited === true) this.#startTimer(one, planned);
    return transition;
  }

  /** Nothing awaits the answer to these commands. The result of the operation itself leads to the next plan. */
  endNeedlessWaits(planned: Transition): void {
    for (const [id, action] of needlessWaits(this.#held, planned)) {
      if (this.#hurried.has(id)) continue;
      this.#hurried.add(id);
      const transitionKey = '-1:-1:0:cancel';
      this.#context.post({
        type: 'perform',
        to: action.node ?? '',
        operationId: `cancel/${id}`,
        transitionKey,
        action,
      });
    }
  }

  /**
   * Called when the DC has nothing to execute. Returns true if it must plan again when operations finish, and so is not
   * idle.
   */
  awaitsResults(): boolean {
    this.finished();
    this.#watched = this.inFlight();
    return this.#watched.length > 0 || this.#finished.length > 0;
  }

  /** Returns the reason to plan again, or undefined while the last plan is up to date. */
  finished(): Finished | undefined {
    if (this.#watched.length > 0) {
      const present = new Set(this.inFlight().map(({ id }) => id));
      const gone = this.#watched.filter(({ id }) => !present.has(id));
      if (gone.length > 0) {
        this.#finished = [...this.#finished, ...gone];
        this.#watched = this.#watched.filter(({ id }) => present.has(id));
      }
    }
    const [first] = this.#finished;
    if (first === undefined) return undefined;
    const blockers = new Set(this.#held.flatMap(({ action, blocker }) => (isWork(action) ? [blocker.id] : [])));
    const isUrgent = this.#finished.some(({ id, operation }) => affectsOthers(operation) || blockers.has(id));
    return { reason: `the end of ${nameOf(first, configuredNames(this.#sources.cib().configuration))}`, isUrgent };
  }

  /**
   * Records that the transition engine has given up on a command, so that its pending record is not mistaken for an
   * inherited one.
   */
  giveUp(ordered: Ordered): void {
    this.#overdue.add(asInFlight(ordered).id);
  }

  /** Makes the end of a node's fencing no reason to plan again. */
  disregardFencing(target: string): void {
    this.#watched = this.#watched.filter(({ resource, node }) => resource !== undefined || node !== target);
  }

  /** Returns true if the timer belongs to an inherited operation. */
  timerExpired(timer: string): boolean {
    if (!timer.startsWith(timerPrefix)) return false;
    const operation = this.#timed.get(timer.slice(timerPrefix.length));
    if (operation === undefined) return true;
    this.#timed.delete(operation.id);
    if (!this.inFlight().some(({ id }) => id === operation.id)) return true;
    this.#overdue.add(operation.id);
    const { node, resource } = operation;
    const text = `no result of ${nameOf(operation, configuredNames(this.#sources.cib().configuration))} arrived within its timeout plus cluster-delay; planning without it`;
    this.#context.emit(report('warn', 'operation.overdue', text, { node, resource }));
    return true;
  }

  /** Discards all state when this node stops being the DC. */
  clear(): void {
    for (const id of this.#timed.keys()) this.#stopTimer(id);
    this.#overdue.clear();
    this.#hurried.clear();
    [this.#watched, this.#plannedAround, this.#finished, this.#held] = [[], [], [], []];
  }

  /** The start time of an inherited operation is unknown, so its whole timeout counts from now. */
  #startTimer(operation: InFlight, { settings, pending }: Transition): void {
    if (this.#timed.has(operation.id) || isMigration(operation.operation)) return;
    this.#timed.set(operation.id, operation);
    const known = pending?.find(({ resource, node }) => resource === operation.resource && node === operation.node);
    const delayMs = Math.min((known?.timeoutMs ?? timeoutDefaultMs) + settings.clusterDelayMs, timerMaxMs);
    this.#context.emit({ type: 'startTimer', id: timerPrefix + operation.id, delayMs });
  }

  #stopTimer(id: string): void {
    this.#timed.delete(id);
    this.#context.emit({ type: 'stopTimer', id: timerPrefix + id });
  }
}

const isWork = ({ kind, operation }: HeldAction['action']): boolean => kind !== 'pseudo' && operation !== 'monitor';

const nameOf = ({ operation, resource, node }: InFlight, names: ResourceNames): string =>
  resource === undefined
    ? `the fencing of ${node}`
    : `the ${names.operation(resource, operation)} of ${names.of(resource)} on ${node}`;
