/**
 * Finds the actions that depend on operations in flight. The status shows a resource with a pending operation in the higher
 * of its two states (started, promoted), which is the safe assumption for exclusion and capacity. Resources that need it to
 * be running cannot rely on that state, so their actions must wait for the result.
 */
import type { OperationRecord } from '@systole/cib';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { metaOf } from '../cluster-state/operation-meta.ts';
import { findOperation } from '../config/operations.ts';
import type { Constraints } from '../constraints/constraint.ts';
import { isPseudo } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive, Role } from '../graph/subject.ts';
import type { PendingDependents } from '../graph/transition.ts';

interface Pending {
  readonly subject: Subject;
  readonly node: Node;
  /** The resource's name in the operation history. */
  readonly resource: string;
  readonly record: OperationRecord;
}

/**
 * For each pending operation, the actions that must wait for it. `drafts` holds the transition's actions in transition
 * order. Returns undefined if no operation is pending.
 */
export function pendingDependents(
  plan: ActionPlan,
  constraints: Constraints,
  drafts: readonly ActionDraft[],
): readonly PendingDependents[] | undefined {
  const pending = pendingOperations(plan);
  if (pending.length === 0) return undefined;
  const indexOf = new Map(drafts.map((draft, index) => [draft, index]));
  const onNode = Map.groupBy(drafts, ({ node }) => node);
  return pending.map((one): PendingDependents => {
    const dependents = [
      ...orderedAfter(one, indexOf),
      ...hostedBy(one.subject, onNode, plan),
      ...hosting(one.node, plan),
      ...relatedToRemoved(one, drafts),
      ...competingAtTarget(one, onNode, plan, constraints),
    ];
    return {
      resource: one.resource,
      node: one.node.name,
      timeoutMs: timeoutOf(one, plan),
      actions: dependents.flatMap((draft) => indexOf.get(draft) ?? []),
    };
  });
}

const pendingOperations = (plan: ActionPlan): readonly Pending[] =>
  plan.subjects.filter(isPrimitive).flatMap((subject) =>
    primitive(subject).histories.flatMap(({ node, source, parsed }) => {
      const record = parsed?.entries.find(({ status, intervalMs }) => status === -1 && intervalMs === 0)?.record;
      return record === undefined ? [] : [{ subject, node, resource: source.id, record }];
    }),
  );

function timeoutOf({ subject, node, record: { operation } }: Pending, { clusterState }: ActionPlan): number {
  const instance = primitive(subject);
  const configured = findOperation(instance.operations, operation, 0);
  return Number(metaOf(clusterState, instance, node, operation, 0, configured).get('timeout'));
}

/**
 * The pending resource's actions, required or optional, that represent the state which the operation leaves uncertain.
 */
function uncertainDrafts({ subject, record: { operation } }: Pending): readonly ActionDraft[] {
  const draftsOf = (...keys: readonly string[]): readonly ActionDraft[] =>
    keys.flatMap((key) => subject.drafts.get(key) ?? []);
  switch (operation) {
    case 'promote':
      return draftsOf('promote_0');
    case 'demote':
      return draftsOf('promote_0', 'demote_0');
    default:
      return [subject.role, subject.nextRole].includes(Role.promoted)
        ? draftsOf('start_0', 'promote_0')
        : draftsOf('start_0');
  }
}

/**
 * Follows the links of the plan, so that groups, clones, bundles and constraint sets count as they do within a
 * transition. The walk passes through synchronization points such as "the group is running". It ends at an action of the
 * transition, whose successors the transition already orders, and at an operation that is not needed.
 */
function orderedAfter(pending: Pending, indexOf: ReadonlyMap<ActionDraft, number>): readonly ActionDraft[] {
  const found: ActionDraft[] = [];
  const seen = new Set(uncertainDrafts(pending));
  for (const draft of seen) {
    for (const { then, active } of draft.after) {
      if (active === OrderFlag.nothing || then.operation === 'stonith') continue;
      if (indexOf.has(then)) found.push(then);
      else if (isPseudo(then) && !then.key.includes('pre_notify')) seen.add(then);
    }
  }
  return found;
}

type DraftsByNode = ReadonlyMap<Node | undefined, readonly ActionDraft[]>;

/** Actions on the remote or guest node for which `subject` is the connection or the virtual machine. */
function hostedBy(subject: Subject, onNode: DraftsByNode, plan: ActionPlan): readonly ActionDraft[] {
  return [subject, ...subject.launched]
    .filter((one) => primitive(one).isConnection)
    .flatMap(({ id }) => {
      const node = plan.clusterState.nodeByName.get(id);
      return node === undefined ? [] : (onNode.get(node) ?? []);
    })
    .filter((draft) => draft.operation !== 'stonith' || isPseudo(draft));
}

const disruptive = ['stop_0', 'migrate_to_0', 'migrate_from_0'] as const;

/** Actions that would interrupt the connection or the virtual machine of a healthy remote or guest node. */
function hosting(node: Node, plan: ActionPlan): readonly ActionDraft[] {
  if (node.kind === 'member' || plan.isUnclean(node) || plan.needsReset(node)) return [];
  const hosts = [plan.connectionOf(node), plan.launcherOf(node)].filter((host) => host !== undefined);
  if (hosts.some(({ isFailed }) => isFailed)) return [];
  return hosts
    .flatMap((host) => disruptive.flatMap((key) => host.drafts.get(key) ?? []))
    .filter((one) => !isPseudo(one));
}

/**
 * A resource that is migrating arrives at its target even if the new plan places it elsewhere. That plan has not reserved
 * capacity there, and has not applied its anti-colocations there.
 */
function competingAtTarget(
  { subject, record }: Pending,
  onNode: DraftsByNode,
  { clusterState }: ActionPlan,
  { colocations }: Constraints,
): readonly ActionDraft[] {
  const target = clusterState.nodeByName.get(record.migrateTarget ?? '');
  if (record.operation !== 'migrate_to' || target === undefined || subject.assigned === target) return [];
  const usesCapacity = (one: Subject): boolean =>
    clusterState.options.placementStrategy !== 'default' && primitive(one).utilization.size > 0;
  const excluded = colocations
    .filter(({ score }) => score < 0)
    .flatMap(({ dependent, primary }) => [
      ...(isPartOf(subject, dependent) ? [primary] : []),
      ...(isPartOf(subject, primary) ? [dependent] : []),
    ]);
  const competes = (other: Subject): boolean =>
    (usesCapacity(subject) && usesCapacity(other)) || excluded.some((whole) => isPartOf(other, whole));
  return (onNode.get(target) ?? []).flatMap(({ subject: other, operation }) =>
    operation === 'start' && other !== undefined && isPrimitive(other) && competes(other)
      ? ['start_0', 'migrate_to_0'].flatMap((key) => other.drafts.get(key) ?? [])
      : [],
  );
}

/**
 * The relations of a removed resource are inferred from its history (`removed-stops.ts`, `successors.ts`). A pending
 * start has no position in the start order yet, so other removed resources on its node may be its prerequisites.
 * Without a digest from a node where it is active, any resource that starts may be the same service under a new name.
 */
function relatedToRemoved({ subject, node, record }: Pending, drafts: readonly ActionDraft[]): readonly ActionDraft[] {
  if (!subject.of.isRemoved || subject.parent !== undefined) return [];
  const isIdentified = primitive(subject).histories.some(
    ({ node: where, source }) =>
      subject.of.activeNodes.includes(where) && source.operations.some(({ digest }) => digest !== undefined),
  );
  return drafts.filter((draft) =>
    draft.operation === 'stop'
      ? record.operation === 'start' && draft.node === node && draft.subject?.of.isRemoved === true
      : draft.operation === 'start' && !isIdentified,
  );
}

const isPartOf = (subject: Subject | undefined, whole: Subject['of']): boolean =>
  subject !== undefined && (subject.of === whole || isPartOf(subject.parent, whole));
