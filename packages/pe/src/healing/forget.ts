/** Clears old failures. A note replaces them for as long as clearing them would cause a failback. */
import { type FailureBackoff, type Instance, type PrimitiveInstance, primitivesOf } from '../observe/cluster-state.ts';
import { activeSince, hasUnhealthyCopy, stableSeconds } from '../observe/failure-backoff.ts';
import type { Cleanup } from '../operations/cleanups.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';
import { activatedBy, disturbedBy } from '../repair/compare-plans.ts';
import type { Ledger } from './healer.ts';
import type { IsRequested } from './options.ts';

interface Inputs extends Ledger {
  readonly plan: Outcomes;
  readonly isRequested: IsRequested;
  /** What the next run would plan if only these backoffs were left. */
  readonly planObeying: (backoffs: ReadonlySet<FailureBackoff>) => Outcomes;
}

export function forgottenFailures(inputs: Inputs, roots: readonly Instance[]): readonly Cleanup[] {
  const owners = new Map<FailureBackoff, PrimitiveInstance>();
  for (const root of roots) {
    for (const instance of primitivesOf(root).filter(({ isManaged, cannotStop }) => isManaged && !cannotStop)) {
      for (const backoff of instance.backoffs.values())
        if (!owners.has(backoff) && mayForget(inputs, root, backoff) && isSettled(inputs, instance))
          owners.set(backoff, instance);
    }
  }
  const attracting = new Set(
    causesOfFailback(
      inputs,
      [...owners.keys()].filter((one) => inputs.obeyed.has(one)),
    ),
  );
  return [...owners].flatMap(([backoff, instance]): readonly Cleanup[] => {
    const { node, failedAt, isClearable } = backoff;
    const cleanup = { task: 'clear_failcount', instance, node, reason: 'it has been stable since it failed' } as const;
    if (!attracting.has(backoff)) return [cleanup];
    return isClearable ? [{ ...cleanup, movedAt: failedAt }] : [];
  });
}

function mayForget({ obstacles, deadlines, isRequested }: Inputs, root: Instance, backoff: FailureBackoff): boolean {
  const { node, isForgotten, isClearable, excludesNode, forgetAt } = backoff;
  if (!node.isOnline || obstacles.has(backoff)) return false;
  if (isForgotten) return true;
  // A move overrides the note, so an earlier move would bring the resource back.
  if (excludesNode && isRequested(root, node)) return false;
  return isClearable && deadlines.isDue(forgetAt, `the failures of ${root.id} are forgotten`);
}

/** A replica that has moved for its service remembers its former hosts, so that it tries each only once. */
function isSettled({ deadlines }: Inputs, instance: PrimitiveInstance): boolean {
  const { replica, histories, backoffs, id } = instance;
  if (replica?.container !== instance || !backoffs.values().some(({ isForgotten }) => isForgotten)) return true;
  if (replica.child?.histories.some(hasUnhealthyCopy) === true) return false;
  const since = Math.min(...histories.map(activeSince));
  return deadlines.isDue(since + stableSeconds, `the former hosts of ${id} are forgotten`);
}

/** Those of the backoffs without which a running resource would move. */
function causesOfFailback(inputs: Inputs, backoffs: readonly FailureBackoff[]): readonly FailureBackoff[] {
  if (backoffs.length === 0) return [];
  const next = inputs.planObeying(inputs.obeyed.difference(new Set(backoffs)));
  if (disturbedBy(inputs.plan, next).length === 0) return [];
  const targets = activatedBy(inputs.plan, next);
  const causes = backoffs.filter(({ node }) => targets.has(node));
  if (causes.length === 0) return backoffs;
  // With its favourite node excluded, the resource may still prefer another one to its current node.
  const others = backoffs.filter(({ node }) => !targets.has(node));
  return [...causes, ...causesOfFailback(inputs, others)];
}
