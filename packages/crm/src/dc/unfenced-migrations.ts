/**
 * Without fencing, a live migration can complete after its source or target has been cut off from the cluster.
 *
 * A target that has lost the source will never receive the result. It is therefore probed repeatedly, and stops the
 * resource if it finds it and has no quorum. The quorate partition treats the migration as in flight until that must
 * have happened, which delays no unrelated recovery. Every member keeps these deadlines, because it may become the DC.
 */
import { type Cib, clusterOption, mustRunOnce, policyInput, resourceIdOf } from '@systole/cib';
import { elapsed, type Instant, later } from '@systole/kernel';
import { operationTimeoutMs, readClusterState } from '@systole/pe';
import type { CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import type { InFlight } from './in-flight.ts';
import { mayRun } from '../status/may-run.ts';
import { isLost, nodeState } from '../status/node-state.ts';
import { type OpenMigration, openMigrations } from '../status/open-migrations.ts';

const probeTimer = 'crm.arrivals';
const probeIntervalMs = 2000;
/** Time for the other partition to detect the split, kill an agent that has timed out, and plan. */
const marginMs = 3000;

interface Watched extends OpenMigration {
  /** When the resource must have stopped on a node without quorum. */
  readonly until: Instant;
}

export class UnfencedMigrations {
  readonly #options: CrmOptions;
  readonly #context: CrmContext;
  /** The CIB from which `#watched` was derived. */
  #cib: Cib | undefined;
  #watched: readonly Watched[] = [];
  #isTimerRunning = false;

  constructor(options: CrmOptions, context: CrmContext) {
    this.#options = options;
    this.#context = context;
  }

  /** The migrations that the DC must wait for. Without quorum, it must remain free to probe and stop the resource. */
  inFlight(): readonly InFlight[] {
    const holdsOnlyShutdown = this.#context.quorum() === 'lost';
    return this.#current().map(({ id, resource, source, target }) => ({
      id,
      operation: 'migrate_to',
      node: source,
      resource,
      target,
      holdsOnlyShutdown,
    }));
  }

  /** Called after each step. */
  watch(): void {
    if (this.#current().length === 0 || this.#isTimerRunning) return;
    this.#isTimerRunning = true;
    this.#context.emit({ type: 'startTimer', id: probeTimer, delayMs: probeIntervalMs });
  }

  /** Returns true if the timer belongs to this class. */
  timerExpired(timer: string): boolean {
    if (timer !== probeTimer) return false;
    this.#isTimerRunning = false;
    const { self } = this.#options;
    for (const { resource, target } of this.#current()) {
      if (target !== self || !this.#context.isAgreed()) continue;
      const history = nodeState(this.#context.cib(), self)?.history.find(({ id }) => id === resource);
      // Clearing the history causes a probe. Naming an operation preserves the fail counts of all others.
      if (history !== undefined && !mayRun(history))
        this.#context.post({ type: 'cleaned', resource, node: self, operation: 'migrate_from', isWhole: true });
    }
    return true;
  }

  #current(): readonly Watched[] {
    const cib = this.#context.cib();
    if (cib !== this.#cib) {
      this.#cib = cib;
      const migrations = reliesOnLostNodes(cib) ? openMigrations(cib).filter((one) => isCutOff(cib, one)) : [];
      this.#watched = migrations.map((migration) => {
        const known = this.#watched.find(({ id, isOver }) => id === migration.id && (isOver || !migration.isOver));
        return known ?? { ...migration, until: later(this.#context.now, this.#waitMs(cib, migration)) };
      });
    }
    return this.#watched.filter(({ until }) => elapsed(this.#context.now, until) > 0);
  }

  #waitMs(cib: Cib, { resource, isOver }: OpenMigration): number {
    const { wallClock, timeZone = 'UTC' } = this.#options;
    const state = readClusterState(policyInput(cib, true), { now: wallClock(), timeZone });
    const instance = state.primitives.find(({ configId }) => configId === resourceIdOf(resource));
    if (instance === undefined || !mustRunOnce(instance.recoveryClass)) return 0;
    const operations = [...(isOver ? [] : ['migrate_to']), 'monitor', 'stop'];
    const timeoutsMs = operations.reduce((sum, name) => sum + operationTimeoutMs(state, instance, name, 0), 0);
    const maxMs = clusterOption(cib.configuration, 'unfenced-wait-max') ?? Infinity;
    return Math.min(timeoutsMs + probeIntervalMs + marginMs, maxMs);
  }
}

/** Whether a node is lost, and is trusted to stop its own resources. */
const reliesOnLostNodes = ({ status, configuration }: Cib): boolean =>
  status.nodes.some(isLost) &&
  !clusterOption(configuration, 'fencing-enabled') &&
  !['ignore', 'freeze'].includes(clusterOption(configuration, 'no-quorum-policy'));

/** Whether the outcome depends on a lost member. A remote node that is cut off stops nothing, so waiting is useless. */
function isCutOff(cib: Cib, { source, target, isOver }: OpenMigration): boolean {
  const [from, to] = [nodeState(cib, source), nodeState(cib, target)];
  if (from === undefined || to === undefined || from.isRemote === true || to.isRemote === true) return false;
  return isLost(to) || (isLost(from) && !isOver);
}
