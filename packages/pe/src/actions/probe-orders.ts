/**
 * Orderings for probes. Resources that depend on a resource are not disturbed until it is known where that resource is
 * active.
 */
import { metaAttribute } from '@systole/cib';
import { compatibleInstance } from '../graph/collective.ts';
import { isPseudo, isRunnable } from '../graph/draft.ts';
import { has, OrderFlag } from '../graph/order-flags.ts';
import type { OrderRequest } from '../graph/order-request.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isCollective } from '../graph/subject.ts';
import type { ActionDraft, Link, Subject } from '../graph/plan-elements.ts';

const probeKey = 'monitor_0';

/** Adds the probe orderings as links. Call it after `applyOrders`. */
export function orderProbes(plan: ActionPlan): void {
  if (!plan.subjects.some(({ drafts }) => drafts.has(probeKey))) return;
  const leading = leadingToRestarts(plan);
  for (const root of plan.roots) beforeRestarts(plan, root, leading);
  for (const request of plan.requests) beforeStops(plan, request);
  if (plan.clusterState.options.isLive) beforeShutdowns(plan);
}

/**
 * Probes migratable resources before a node shuts down. Such a resource may have arrived without the node's executor
 * knowing, and would be left running.
 */
function beforeShutdowns(plan: ActionPlan): void {
  for (const node of plan.clusterState.nodes) {
    const shutdown = plan.single(`do_shutdown-${node.name}`);
    if (shutdown === undefined) continue;
    for (const subject of plan.subjects) {
      if (!subject.of.allowsMigration) continue;
      for (const probe of plan.findOn(subject, probeKey, node)) plan.link(probe, shutdown, OrderFlag.ordered);
    }
  }
}

/** All actions from which a chain of orderings can reach a start or promotion that needs a stop or demotion first. */
function leadingToRestarts(plan: ActionPlan): ReadonlySet<ActionDraft> {
  const leading = new Set<ActionDraft>();
  const waiting: ActionDraft[] = [];
  const add = (draft: ActionDraft): void => {
    if (leading.has(draft)) return;
    leading.add(draft);
    waiting.push(draft);
  };
  for (const draft of plan.drafts) {
    const undo = undoOf(draft);
    if (undo !== undefined && draft.subject !== undefined && plan.find(draft.subject, undo).length > 0) add(draft);
  }
  for (let draft = waiting.pop(); draft !== undefined; draft = waiting.pop()) {
    for (const { first, orderFlags } of draft.before) {
      const isOfWhole = first.subject !== undefined && first.subject.kind !== 'primitive';
      if (has(orderFlags, OrderFlag.firstImpliesThen) || isOfWhole) add(first);
    }
  }
  return leading;
}

/** The key of the action that must precede a repeated start or promotion: the stop or the demotion. */
function undoOf(draft: ActionDraft): string | undefined {
  if (draft.subject?.kind !== 'primitive') return undefined;
  if (draft.operation === 'start') return 'stop_0';
  return draft.operation === 'promote' ? 'demote_0' : undefined;
}

function beforeRestarts(plan: ActionPlan, subject: Subject, leading: ReadonlySet<ActionDraft>): void {
  if (subject.kind !== 'primitive') {
    for (const child of subject.children) beforeRestarts(plan, child, leading);
    return;
  }
  for (const probe of plan.find(subject, probeKey)) {
    const { after } = probe;
    for (let at = after.length - 1; at >= 0; at--) {
      const link = after[at] as Link;
      beforeInstanceStarts(plan, probe, link);
      if (leading.has(link.then)) beforeDependentRestarts(plan, probe, link.then, leading);
    }
  }
}

/** Blocks instance starts if a probe is unrunnable, because the unprobed node could already be running an instance. */
function beforeInstanceStarts(plan: ActionPlan, probe: ActionDraft, link: Link): void {
  const { then } = link;
  const collective = then.subject;
  if (
    collective === undefined ||
    !isCollective(collective) ||
    isRunnable(probe) ||
    has(link.orderFlags, OrderFlag.unrunnableFirstBlocks) ||
    probe.subject?.top !== collective ||
    then.operation !== 'start'
  ) {
    return;
  }
  for (const { then: start } of then.after) {
    if (start.operation !== 'start' || start.subject === undefined) continue;
    if (start.subject.of.activeNodes.length > 0 || start.subject.top !== collective) continue;
    plan.link(probe, start, OrderFlag.ordered | OrderFlag.unrunnableFirstBlocks);
  }
}

/**
 * If a start that waits for the probe would force other resources to restart, orders their stops after the probe too.
 * Follows the chain of implied actions, visiting each action once per probe.
 */
function beforeDependentRestarts(
  plan: ActionPlan,
  probe: ActionDraft,
  start: ActionDraft,
  leading: ReadonlySet<ActionDraft>,
): void {
  const visited = new Set<ActionDraft>();
  const waiting = [start];
  for (let after = waiting.pop(); after !== undefined; after = waiting.pop()) {
    if (visited.has(after)) continue;
    visited.add(after);
    const { subject } = after;
    const undo = undoOf(after);
    if (undo !== undefined && subject !== undefined && subject !== probe.subject) {
      for (const down of plan.find(subject, undo)) if (!isPseudo(down)) plan.link(probe, down, OrderFlag.ordered);
    }
    const interleaved =
      subject !== undefined && isCollective(subject) && metaAttribute(subject.of.meta, 'interleave')
        ? { with: compatibleInstance(plan, probe.subject as Subject, subject, 'next') }
        : undefined;
    for (const link of after.after) {
      if (leading.has(link.then) && leadsOn(probe, after, link, interleaved)) waiting.push(link.then);
    }
  }
}

function leadsOn(
  probe: ActionDraft,
  after: ActionDraft,
  link: Link,
  interleaved: { with: Subject | undefined } | undefined,
): boolean {
  if (has(link.orderFlags, OrderFlag.firstImpliesThen)) return true;
  const { subject } = after;
  const chained = link.then.subject;
  if (subject === undefined || subject.kind === 'primitive' || chained === undefined) return false;
  if (probe.subject?.parent === subject || isCollective(chained) || subject !== chained.parent) return false;
  return !isCollective(subject) || interleaved === undefined || interleaved.with === chained;
}

/**
 * Actions ordered after a resource's stop also wait for its probes, which may show that the resource must be stopped
 * first.
 */
function beforeStops(plan: ActionPlan, request: OrderRequest): void {
  const { first, firstKey, firstDraft, then, thenKey, thenDraft, orderFlags } = request;
  if (orderFlags === OrderFlag.nothing || first === undefined || first === then) return;
  if (firstDraft === undefined ? firstKey !== 'stop_0' : firstDraft.operation !== 'stop') return;
  const probes = plan.find(first, probeKey);
  if (probes.length === 0) return;
  const isThenStop = thenDraft === undefined ? thenKey === 'stop_0' : thenDraft.operation === 'stop';
  if (then !== undefined && first.launcher === then && isThenStop) return;
  let effectiveFlags: number =
    OrderFlag.ordered | (orderFlags & (OrderFlag.ifFirstUnmigratable | OrderFlag.ifOnSameNode));
  if (orderFlags === OrderFlag.ifRequiredOnSameNode || orderFlags === OrderFlag.ifOnSameNodeOrTarget)
    effectiveFlags = orderFlags;
  const thens = thenDraft !== undefined ? [thenDraft] : then === undefined ? [] : plan.find(then, thenKey);
  for (const probe of probes) {
    for (const draft of thens) if (mustWaitForProbe(probe, draft)) plan.link(probe, draft, effectiveFlags);
  }
}

function mustWaitForProbe(probe: ActionDraft, then: ActionDraft): boolean {
  // A node is probed after it is unfenced. A probe delays the shutdown of its own node only.
  if (then.operation === 'stonith' && then.fencing === 'on' && then.node === probe.node) return false;
  return !(then.operation === 'do_shutdown' && then.node !== probe.node);
}
