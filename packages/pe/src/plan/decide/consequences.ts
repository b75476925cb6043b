/**
 * Follows the intents and obstacles through the dependencies, to find everything that must stop or restart and
 * everything that cannot happen.
 *
 * Two facts can be derived about an operation: that it is *needed*, and that it is *prevented*. An operation with both
 * is *unmet*. Facts are only ever added, each with its cause, so the work is linear and cycles are harmless.
 */
import type { Action } from '@systole/cib';
import {
  type Instance,
  isReplicaAddress,
  isReplicated,
  lineage,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '../../observe/cluster-state.ts';
import { type PlanCause, isRefusal } from './cause.ts';
import { hostOf } from './configured-dependencies.ts';
import type { Dependencies, Dependency } from './dependency.ts';
import type { Intent } from './intents.ts';
import type { Obstacle } from './obstacles.ts';
import type { Situation } from './situation.ts';
import { isActivation, opposite, verbTable, type VerbTable } from './verbs.ts';

export interface Consequences {
  readonly needed: VerbTable<PlanCause>;
  readonly prevented: VerbTable<PlanCause>;
}

interface Premises {
  readonly situation: Situation;
  readonly intents: ReadonlyMap<Instance, Intent>;
  readonly obstacles: readonly Obstacle[];
  readonly dependencies: Dependencies;
}

export const deriveConsequences = (premises: Premises): Consequences => new Derivation(premises).run();

/** The operation of the same instance that cannot follow if this one is unmet. */
const successor: Readonly<Partial<Record<Action, Action>>> = { demote: 'stop', stop: 'start', start: 'promote' };

class Derivation {
  readonly #premises: Premises;
  readonly #needed = verbTable<PlanCause>();
  readonly #prevented = verbTable<PlanCause>();
  readonly #newlyNeeded: (readonly [PrimitiveInstance, Action])[] = [];
  readonly #newlyUnmet: (readonly [Instance, Action])[] = [];
  /** How many parts of a group, clone or bundle, and how many first operations of a dependency, are unmet. */
  readonly #unmetParts = verbTable<number>();
  readonly #unmetFirsts = new Map<Dependency, number>();
  /** The nodes on which a resource is known to perform an operation. */
  readonly #performedOn = verbTable<Set<Node | undefined>>();

  constructor(premises: Premises) {
    this.#premises = premises;
  }

  run(): Consequences {
    const { intents, obstacles, dependencies } = this.#premises;
    for (const { instance, need } of intents.values())
      if (need !== undefined) this.#need(instance, need.verb, need.cause);
    for (const obstacle of obstacles) this.#prevent(obstacle);
    for (const one of dependencies.all) if (one.defect !== undefined) this.#breach(one, one.defect);
    // Unmet operations go first, so that nothing is restarted for a start that is already known to be impossible.
    this.#spreadUnmet();
    for (const [instance, verb] of this.#newlyNeeded) {
      const obstacle = this.#prevented[verb].get(instance);
      // An instance that loses its partner disrupts its own dependents as a restart would.
      const isWithdrawn = obstacle?.type === 'partnerless' && instance.copies.length > 0;
      const disrupts = (obstacle === undefined || isWithdrawn) && !this.#stopsOnlyStrays(instance, verb);
      if (disrupts) this.#restartDependents(instance, verb);
      this.#spreadUnmet();
    }
    return { needed: this.#needed, prevented: this.#prevented };
  }

  #need(instance: PrimitiveInstance, verb: Action, cause: PlanCause): void {
    const isKnown = this.#needed[verb].has(instance);
    const reachesSurvivor = isKnown && cause.type !== 'duplicate' && this.#stopsOnlyStrays(instance, verb);
    if ((isKnown && !reachesSurvivor) || !isApplicable(instance, verb)) return;
    this.#needed[verb].set(instance, cause);
    this.#newlyNeeded.push([instance, verb]);
    if (!isKnown && this.#prevented[verb].has(instance)) this.#newlyUnmet.push([instance, verb]);
    // An instance leaves a role before it enters it again, and returns to it if it can.
    this.#need(instance, opposite[verb], cause);
    if (verb === 'start') this.#need(instance, 'promote', cause);
    if (verb === 'stop') this.#need(instance, 'demote', cause);
  }

  /** Nothing depends on a copy that was started outside the cluster, so its stop disrupts nothing. */
  #stopsOnlyStrays(instance: PrimitiveInstance, verb: Action): boolean {
    return (
      this.#needed[verb].get(instance)?.type === 'duplicate' && this.#premises.intents.get(instance)?.hasStrays === true
    );
  }

  #prevent({ instance, verb, cause, evicts }: Obstacle): void {
    if (!this.#prevented[verb].has(instance)) {
      this.#prevented[verb].set(instance, cause);
      if (this.#needed[verb].has(instance)) this.#newlyUnmet.push([instance, verb]);
    }
    // A live migration has the preconditions of both a stop and a start, except that it cannot add a copy.
    if (evicts || (this.#mayMigrate(instance) && cause.type !== 'unprobed')) this.#need(instance, verb, cause);
  }

  #mayMigrate(instance: Instance): boolean {
    return this.#premises.intents.get(instance)?.migratesFrom !== undefined;
  }

  #spreadUnmet(): void {
    for (let next = this.#newlyUnmet.pop(); next !== undefined; next = this.#newlyUnmet.pop()) {
      const [instance, verb] = next;
      const cause = this.#prevented[verb].get(instance);
      const later = successor[verb];
      if (instance.kind === 'primitive' && cause !== undefined && later !== undefined)
        this.#prevent({ instance, verb: later, cause, evicts: false });
      // A copy on a lost node must not keep its prerequisites running, least of all in a partition without quorum.
      const isLost = cause?.type === 'unreachable' && !isActivation(verb);
      this.#countUnmetPart(instance, verb, cause);
      for (const one of this.#premises.dependencies.after[verb].get(instance) ?? []) {
        if (isLost && !isActivation(one.thenVerb)) continue;
        // A blocked resource is still on its node, which is all that a colocation asks.
        if (cause?.type === 'blocked' && isColocation(one)) continue;
        const tolerated = one.first.length - (one.quorum ?? one.first.length);
        if (increment(this.#unmetFirsts, one) !== tolerated + 1) continue;
        const { isLocal = false, explanation } = one;
        const isInherited =
          isLocal && cause?.type === 'partnerless' && isReplicated(topOf(one.then[0] ?? instance, true));
        this.#breach(one, isInherited ? cause : (explanation ?? { type: 'lacks', other: instance, verb, isLocal }));
      }
    }
  }

  /** One active instance is enough for a clone or bundle to be active. Everything else takes all parts. */
  #countUnmetPart(part: Instance, verb: Action, cause: PlanCause | undefined): void {
    const { parent } = part;
    // One instance that cannot stop must not pin the prerequisites of the whole clone.
    if (parent === undefined || (parent.kind === 'clone' && verb === 'stop')) return;
    const needsAll = !isReplicated(parent) || !isActivation(verb) || (part.kind === 'clone' && verb === 'promote');
    if (!needsAll && parent.kind === 'bundle' && (part.kind !== 'primitive' || part.replica?.container !== part))
      return;
    const limit = needsAll ? 1 : (parent.kind === 'bundle' ? parent.replicas : parent.children).length;
    if (increment(this.#unmetParts[verb], parent) !== limit) return;
    if (cause !== undefined) this.#prevented[verb].set(parent, cause);
    this.#newlyUnmet.push([parent, verb]);
  }

  #breach({ first, firstVerb, then, thenVerb, strength, quorum, order }: Dependency, cause: PlanCause): void {
    if (strength === 'none') return;
    // A promotion is undone when its prerequisite goes away, but not if it has been working without it.
    const goesAway = first.some(({ role, activeNodes }) =>
      firstVerb === 'promote' ? role === 'Promoted' : activeNodes.length > 0,
    );
    // The same holds for a resource that runs ahead of a promotion which is due, but has to wait.
    const isPostponed =
      firstVerb === 'promote' &&
      quorum === undefined &&
      first.flatMap(primitivesOf).some((one) => this.#premises.intents.get(one)?.wantsPromotion === true);
    // A colocated promotion does not outlast a primary that was stopped for a restart, and then cannot start again.
    const isAbandoned =
      thenVerb === 'promote' &&
      isColocation({ strength, order }) &&
      first.flatMap(primitivesOf).every((one) => one.copies.length === 0) &&
      first.flatMap(primitivesOf).some((one) => isRefusal(this.#prevented.start.get(one)));
    const evicts =
      strength !== 'precondition' &&
      isActivation(thenVerb) &&
      (goesAway || isAbandoned || (thenVerb === 'start' && !isPostponed));
    for (const instance of then.flatMap(primitivesOf))
      if (
        thenVerb !== 'start' ||
        !isReplicaAddress(instance) ||
        then.includes(instance) ||
        isColocation({ strength, order })
      )
        this.#prevent({ instance, verb: thenVerb, cause, evicts });
  }

  #restartDependents(primitive: PrimitiveInstance, verb: Action): void {
    const host = hostOf(this.#premises.situation, primitive, verb);
    for (const other of lineage(primitive)) {
      const dependents = this.#premises.dependencies.after[verb].get(other);
      if (dependents === undefined) continue;
      // A bundle counts as restarted only if one of its containers is.
      if (other.kind === 'bundle' && verb === 'start' && primitive.replica?.container !== primitive) continue;
      const hosts = this.#performedOn[verb].get(other) ?? new Set();
      if (hosts.has(host)) continue;
      this.#performedOn[verb].set(other, hosts.add(host));
      const cause: PlanCause = { type: 'follows', other, verb };
      for (const { then, thenVerb, strength } of dependents) {
        if (strength !== 'lifetime') continue;
        for (const dependent of then)
          for (const instance of this.#affected(other, verb, host, dependent)) this.#need(instance, thenVerb, cause);
      }
    }
  }

  /** The parts of `dependent` that are disrupted when `prerequisite` performs an operation on `host`. */
  #affected(
    prerequisite: Instance,
    verb: Action,
    host: Node | undefined,
    dependent: Instance,
  ): readonly PrimitiveInstance[] {
    const usesLocalInstance = prerequisite.kind === 'clone' && !isReplicated(dependent);
    return primitivesOf(dependent).filter((instance) => {
      if (isReplicaAddress(instance)) return false;
      // A live migration needs its prerequisite on both nodes at once, but all stops of that precede all its starts.
      if (this.#mayMigrate(instance))
        return primitivesOf(prerequisite).some((one) => this.#needed[opposite[verb]].has(one));
      return !usesLocalInstance || this.#premises.situation.targetOf(instance) === host;
    });
  }
}

const isColocation = ({ strength, order }: Pick<Dependency, 'strength' | 'order'>): boolean =>
  strength === 'presence' && order === undefined;

function isApplicable({ copies, role, isPromotable }: PrimitiveInstance, verb: Action): boolean {
  if (verb === 'stop') return copies.length > 0;
  return verb === 'demote' ? role === 'Promoted' : verb === 'start' || isPromotable;
}

function increment<Key>(counts: Map<Key, number>, key: Key): number {
  const count = (counts.get(key) ?? 0) + 1;
  counts.set(key, count);
  return count;
}
