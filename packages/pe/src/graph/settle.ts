/**
 * Determines which actions are required and runnable by propagating ordering flags along the links.
 *
 * Each action is visited with all its incoming links. When that changes the action or a predecessor, the successors of
 * the changed action are visited again, until nothing changes. Changes are monotonic (optional → required, runnable →
 * unrunnable), so each action is visited only a few times.
 *
 * As in Pacemaker, a change is propagated immediately, before the next link, and newer links come before older ones.
 * The first link that changes an action is reported as its reason, so this order yields the same reasons as Pacemaker.
 * A chain too long for the call stack continues from a work list, which holds each action at most once.
 */
import { invariant } from '@systole/kernel';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { keyOf } from './action-keys.ts';
import { compatibleInstance, flagsOf, insideOf, instanceOperation } from './collective.ts';
import { clear, Flag, giveReason, isOptional, isRunnable, set } from './draft.ts';
import { has, OrderFlag } from './order-flags.ts';
import { applyOrderFlag, canMatter, First, hasNoEffect, Then } from './apply-order-flag.ts';
import type { ActionPlan } from './action-plan.ts';
import { instancesOf } from './subject.ts';
import type { ActionDraft, Link, Subject } from './plan-elements.ts';
import { isInterleaved, orderingFlags, placeFor, resolveEnd } from './link-ends.ts';
import { withdraw } from './withdraw.ts';

/** Maximum recursion depth when blocking colocated dependents. */
const DEPTH_MAX = 400;

/**
 * Maximum recursion depth when propagating changes. At about six frames per level, this uses less than a third of the
 * stack.
 */
const VISIT_DEPTH_MAX = 200;

/**
 * A generous bound for detecting non-termination: an action has about eight flags, each changes once, and each change
 * visits the linked actions.
 */
const VISITS_PER_ACTION = 200;

/** Settles all drafts of the plan in place. */
export function settle(plan: ActionPlan): void {
  new Settlement(plan).run();
}

class Settlement {
  readonly #plan: ActionPlan;
  readonly #waiting: ActionDraft[] = [];
  readonly #blocking: ActionDraft[] = [];
  #depth = 0;
  #visitDepth = 0;
  #visitsLeft: number;

  constructor(plan: ActionPlan) {
    this.#plan = plan;
    const links = plan.drafts.reduce((count, draft) => count + draft.after.length, 0);
    this.#visitsLeft = VISITS_PER_ACTION * (plan.drafts.length + links + 1);
  }

  run(): void {
    const { drafts } = this.#plan;
    for (const draft of drafts) this.#blockDependents(draft);
    this.#drain();
    for (let at = drafts.length - 1; at >= 0; at--) {
      this.#visit(drafts[at] as ActionDraft);
      this.#drain();
    }
  }

  /** Visits an action immediately, or queues it if the recursion is too deep. */
  #revisit(draft: ActionDraft): void {
    if (this.#visitDepth >= VISIT_DEPTH_MAX) {
      this.#enqueue(draft);
      return;
    }
    this.#visitDepth++;
    this.#visit(draft);
    this.#visitDepth--;
  }

  #enqueue(draft: ActionDraft): void {
    if (draft.isQueued) return;
    draft.isQueued = true;
    this.#waiting.push(draft);
  }

  #drain(): void {
    for (let draft = this.#waiting.pop(); draft !== undefined; draft = this.#waiting.pop()) {
      draft.isQueued = false;
      this.#visit(draft);
    }
  }

  #revisitSuccessors(draft: ActionDraft): void {
    const { after } = draft;
    for (let at = after.length - 1; at >= 0; at--) this.#revisit((after[at] as Link).then);
  }

  /** Visits one action and applies all its incoming links. */
  #visit(then: ActionDraft): void {
    invariant(
      --this.#visitsLeft > 0,
      `settling does not terminate; last visited ${then.subject?.id ?? ''} ${then.key}`,
    );
    const before = then.flags;
    const counts = then.requiredBefore > 0 ? { runnable: 0 } : undefined;
    if (counts !== undefined) clear(then, Flag.runnable); // until enough runnable predecessors are counted
    let changed = 0;
    const links = then.before;
    for (let at = links.length - 1; at >= 0; at--) {
      const one = this.#follow(links[at] as Link, then, counts);
      if (has(one, First)) {
        const { first } = links[at] as Link;
        this.#revisitSuccessors(first);
        this.#revisit(first);
      }
      changed |= one;
    }
    if (counts !== undefined) {
      if (counts.runnable >= then.requiredBefore) set(then, Flag.runnable);
      changed = then.flags === before ? 0 : Then;
    }
    if (has(changed, Then)) {
      if (has(before, Flag.runnable) && !isRunnable(then)) this.#blockDependents(then);
      this.#revisit(then);
      this.#revisitSuccessors(then);
    }
  }

  /** Applies one link. Returns which of its two actions changed (`First`, `Then`). */
  #follow(link: Link, then: ActionDraft, counts: { runnable: number } | undefined): number {
    const plan = this.#plan;
    const { first } = link;
    const firstNode = placeFor(first);
    const thenNode = placeFor(then);
    if (
      has(link.active, OrderFlag.ifOnSameNode) &&
      firstNode !== undefined &&
      thenNode !== undefined &&
      firstNode !== thenNode
    ) {
      link.active = OrderFlag.nothing;
      return 0;
    }
    if (first.subject !== undefined && has(link.active, OrderFlag.thenCancelsFirst) && !isOptional(then)) {
      set(first, Flag.optional);
      if (first.operation === 'reload-agent') first.subject.isReloading = false;
    }
    if (first.subject?.kind === 'primitive' && then.subject?.kind === 'primitive' && hasNoEffect(link)) return 0;
    const real = resolveEnd(plan, first, then);
    if (real !== first) {
      // Successors wait for the completion of a collective's action, not for its beginning.
      if (!plan.link(real, then, link.active)) return 0;
      link.active = OrderFlag.nothing;
      return Then;
    }
    const firstFlags = orderingFlags(plan, first, thenNode);
    const thenFlags = orderingFlags(plan, then, firstNode);
    return this.#apply(link, then, firstFlags, thenFlags, counts);
  }

  /** Applies each active flag of a link in turn. */
  #apply(
    link: Link,
    then: ActionDraft,
    firstFlags: number,
    thenFlags: number,
    counts: { runnable: number } | undefined,
  ): number {
    const { first } = link;
    let { node } = then;
    let changed = 0;
    if (has(link.active, OrderFlag.firstImpliesSameNodeThen)) {
      link.active = (link.active & ~OrderFlag.firstImpliesSameNodeThen) | OrderFlag.firstImpliesThen;
      node = first.node;
    }
    const owner = then.subject;
    const ifOptional = firstFlags & Flag.optional;

    if (owner !== undefined)
      changed |= this.#applyIfSet(link, OrderFlag.firstImpliesThen, owner, node, ifOptional, Flag.optional);
    else if (has(link.active, OrderFlag.firstImpliesThen) && !has(firstFlags, Flag.optional) && isOptional(then)) {
      clear(then, Flag.optional);
      changed |= Then;
    }
    if (owner !== undefined)
      changed |= this.#applyIfSet(link, OrderFlag.restart, owner, node, firstFlags, Flag.optional | Flag.runnable);
    if (has(link.active, OrderFlag.thenImpliesFirst)) {
      if (first.subject !== undefined)
        changed |= this.#applyIfSet(link, OrderFlag.thenImpliesFirst, first.subject, node, firstFlags, Flag.optional);
      else if (!has(firstFlags, Flag.optional) && isRunnable(first)) {
        clear(first, Flag.runnable);
        changed |= First;
      }
    }
    if (owner !== undefined) {
      changed |= this.#applyIfSet(link, OrderFlag.promotedThenImpliesFirst, owner, node, ifOptional, Flag.optional);
      changed |= this.#applyIfSet(link, OrderFlag.minRunnable, owner, node, firstFlags, Flag.runnable);
    } else if (has(link.active, OrderFlag.minRunnable) && has(firstFlags, Flag.runnable) && counts !== undefined) {
      counts.runnable++;
    }
    if (has(link.active, OrderFlag.nestedRemoteProbe) && owner !== undefined) {
      if (!has(firstFlags, Flag.runnable) && (first.subject?.of.activeNodes.length ?? 0) > 0) {
        link.active = OrderFlag.nothing;
      } else {
        changed |= this.#update(owner, first, then, node, firstFlags, Flag.runnable, OrderFlag.unrunnableFirstBlocks);
      }
    }
    if (owner !== undefined) {
      changed |= this.#applyIfSet(link, OrderFlag.unrunnableFirstBlocks, owner, node, firstFlags, Flag.runnable);
      changed |= this.#applyIfSet(link, OrderFlag.unmigratableThenBlocks, owner, node, firstFlags, Flag.optional);
      changed |= this.#applyIfSet(link, OrderFlag.firstElseThen, owner, node, firstFlags, Flag.optional);
      changed |= this.#applyIfSet(link, OrderFlag.ordered, owner, node, firstFlags, Flag.runnable);
      changed |= this.#applyIfSet(link, OrderFlag.asymmetric, owner, node, firstFlags, Flag.runnable);
    } else if (
      has(link.active, OrderFlag.unrunnableFirstBlocks) &&
      !has(firstFlags, Flag.runnable) &&
      isRunnable(then)
    ) {
      clear(then, Flag.runnable);
      changed |= Then;
    }
    if (isRunnable(first) && has(link.active, OrderFlag.firstImpliesThenGraphed) && !has(firstFlags, Flag.optional)) {
      set(then, Flag.always);
    }
    if (has(link.active, OrderFlag.thenImpliesFirstGraphed) && !has(thenFlags, Flag.optional)) set(first, Flag.always);

    // A blocked stop needs operator intervention, so every action that it implies is blocked too.
    const implies = OrderFlag.firstImpliesThen | OrderFlag.thenImpliesFirst | OrderFlag.restart;
    if (
      has(link.active, implies) &&
      first.subject !== undefined &&
      !first.subject.isManaged &&
      first.subject.isBlocked &&
      !isRunnable(first) &&
      first.operation === 'stop' &&
      isRunnable(then)
    ) {
      clear(then, Flag.runnable);
      changed |= Then;
    }
    return changed;
  }

  #applyIfSet(
    link: Link,
    orderFlags: number,
    subject: Subject,
    node: Node | undefined,
    flags: number,
    filter: number,
  ): number {
    return has(link.active, orderFlags)
      ? this.#update(subject, link.first, link.then, node, flags, filter, orderFlags)
      : 0;
  }

  /** Applies one ordering flag, dispatching on the kind of resource. */
  #update(
    subject: Subject,
    first: ActionDraft,
    then: ActionDraft,
    node: Node | undefined,
    flags: number,
    filter: number,
    orderFlags: number,
  ): number {
    switch (subject.kind) {
      case 'primitive':
        return this.#updatePair(first, then, flags, filter, orderFlags);
      case 'group':
        return this.#updateGroup(first, then, node, flags, filter, orderFlags);
      default:
        return this.#updateInstances(first, then, node, flags, filter, orderFlags);
    }
  }

  #updateGroup(
    first: ActionDraft,
    then: ActionDraft,
    node: Node | undefined,
    flags: number,
    filter: number,
    orderFlags: number,
  ): number {
    let changed = this.#updatePair(first, then, flags, filter, orderFlags);
    const key = keyOf(then.operation);
    for (const member of then.subject?.children ?? []) {
      const action = this.#plan.newest(member, key, node);
      if (action !== undefined) changed |= this.#update(member, first, action, node, flags, filter, orderFlags);
    }
    return changed;
  }

  #updateInstances(
    first: ActionDraft,
    then: ActionDraft,
    node: Node | undefined,
    flags: number,
    filter: number,
    orderFlags: number,
  ): number {
    if (then.subject === undefined) return 0;
    if (isInterleaved(first, then)) return this.#updateInterleaved(first, then, node, filter, orderFlags);
    const instances = instancesOf(then.subject);
    if (!canMatter(orderFlags, flags) && instances[0]?.kind === 'primitive') return 0;
    let changed = this.#updatePair(first, then, flags, filter, orderFlags);
    const key = keyOf(then.operation);
    for (const instance of instances) {
      const action = this.#plan.newest(instance, key, node);
      if (action === undefined || !has(flagsOf(this.#plan, action, node), Flag.runnable)) continue;
      const one = this.#update(instance, first, action, node, flags, filter, orderFlags);
      if (has(one, Then)) this.#revisitSuccessors(action);
      changed |= one;
    }
    return changed;
  }

  /** Interleaved clones: each instance waits only for the other clone's instance on the same node. */
  #updateInterleaved(
    first: ActionDraft,
    then: ActionDraft,
    node: Node | undefined,
    filter: number,
    orderFlags: number,
  ): number {
    const plan = this.#plan;
    const firstSubject = first.subject as Subject;
    const thenSubject = then.subject as Subject;
    const operation = instanceOperation(first);
    const isDown = first.key.endsWith('stopped_0') || first.key.endsWith('demoted_0');
    let changed = 0;
    for (const thenInstance of instancesOf(thenSubject)) {
      const firstInstance = compatibleInstance(plan, thenInstance, firstSubject, isDown ? 'now' : 'next');
      if (firstInstance === undefined) {
        // An instance that requires a counterpart on its node and has none cannot start.
        if (!isDown && has(orderFlags, OrderFlag.unrunnableFirstBlocks | OrderFlag.firstImpliesThen)) {
          const withdrawn = withdraw(thenInstance);
          for (const draft of withdrawn.drafts) this.#touch(draft);
          if (withdrawn.wasPlaced) changed |= Then;
        }
        continue;
      }
      const firstAction = this.#instanceAction(first, firstInstance, operation, node, true);
      if (firstAction === undefined) continue;
      const thenAction = this.#instanceAction(then, thenInstance, then.operation, node, false);
      if (thenAction === undefined) continue;
      if (plan.link(firstAction, thenAction, orderFlags)) changed |= First | Then;
      const flags = flagsOf(plan, firstAction, node);
      const one = this.#update(thenInstance, firstAction, thenAction, node, flags, filter, orderFlags);
      changed |= one;
      if (has(one, First)) this.#touch(firstAction);
      if (has(one, Then)) this.#touch(thenAction);
    }
    return changed;
  }

  #touch(draft: ActionDraft): void {
    this.#revisit(draft);
    this.#revisitSuccessors(draft);
  }

  /**
   * An instance's action for interleaving. In a bundle, some operations belong to the container and others to the
   * resource inside it.
   */
  #instanceAction(
    of: ActionDraft,
    instance: Subject,
    operation: string,
    node: Node | undefined,
    isFirst: boolean,
  ): ActionDraft | undefined {
    const goesInside = isFirst
      ? of.operation !== 'stop' && of.operation !== 'stopped'
      : ['promote', 'promoted', 'demote', 'demoted'].includes(of.operation);
    const inside = goesInside ? insideOf(instance) : undefined;
    return this.#plan.newest(inside ?? instance, keyOf(operation), inside === undefined ? node : undefined);
  }

  #updatePair(first: ActionDraft, then: ActionDraft, flags: number, filter: number, orderFlags: number): number {
    const changed = applyOrderFlag(first, then, flags, filter, orderFlags);
    if (has(changed, Then) && then.subject?.parent !== undefined) this.#revisit(then); // members of a cloned group restart with the group
    return changed;
  }

  /** If a resource cannot start or be promoted, blocks the resources that have a mandatory colocation on it. */
  #blockDependents(draft: ActionDraft): void {
    if (isRunnable(draft) || draft.subject === undefined) return;
    if (draft.operation !== 'start' && draft.operation !== 'promote') return;
    const whole = draft.subject.bundle ?? draft.subject.top;
    for (const child of whole.children) {
      const own = this.#plan.newest(child, keyOf(draft.operation));
      if (own === undefined || isRunnable(own)) return; // at least one child can still run
    }
    // Block dependents transitively. A chain too long for the call stack continues from the list.
    if (this.#depth >= DEPTH_MAX) {
      this.#blocking.push(draft);
      return;
    }
    this.#depth++;
    this.#blockAll(draft);
    this.#depth--;
    if (this.#depth > 0) return;
    for (let next = this.#blocking.pop(); next !== undefined; next = this.#blocking.pop()) this.#blockDependents(next);
  }

  #blockAll(draft: ActionDraft): void {
    const owner = draft.subject as Subject;
    const whole = owner.bundle ?? owner.top;
    for (const dependent of this.#plan.dependentsOf(whole)) {
      if (draft.operation === 'promote' && !dependent.onPromotion) continue;
      this.#block(dependent.subject, dependent.forPromotion ? 'promote' : 'start', owner);
    }
  }

  #block(subject: Subject, operation: string, reason: Subject): void {
    for (const draft of subject.drafts.get(keyOf(operation)) ?? []) {
      if (!isRunnable(draft)) continue;
      clear(draft, Flag.runnable);
      giveReason(draft, `colocation with ${reason.id}`);
      this.#blockDependents(draft);
      this.#revisit(draft);
      for (const link of draft.after) this.#enqueue(link.then);
    }
    for (const child of subject.children) this.#block(child, operation, reason);
  }
}
