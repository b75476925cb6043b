/**
 * Determines whether an action is runnable before orderings are considered: its node must be available and the quorum
 * policy must allow it.
 */
import type { OperationRecord } from '@systole/cib';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { clear, Flag, isPseudo, set } from './draft.ts';
import { Role } from './subject.ts';
import type { ActionDraft, Subject } from './plan-elements.ts';

/** The node queries that this module needs from the action plan. */
interface PlanNodes {
  readonly clusterState: ClusterState;
  readonly isOnline: (node: Node) => boolean;
  readonly isUnclean: (node: Node) => boolean;
  readonly needsReset: (node: Node) => boolean;
  readonly canFence: (node: Node) => boolean;
  readonly mustFence: (node: Node, reason: string) => void;
}

/**
 * Sets or clears an action's runnable flag. An offline node on which a managed resource must stop is marked for
 * fencing.
 */
export function updateRunnable(plan: PlanNodes, draft: ActionDraft, subject: Subject): void {
  if (isPseudo(draft)) return;
  const { node } = draft;
  const onDc = (draft.flags & Flag.onDc) !== 0;
  if (node === undefined) {
    clear(draft, Flag.runnable);
  } else if (!onDc && !plan.isOnline(node) && (node.kind !== 'guest' || plan.needsReset(node))) {
    clear(draft, Flag.runnable);
    if (subject.isManaged && draft.operation === 'stop' && !plan.isUnclean(node))
      plan.mustFence(node, 'stop is unrunnable');
  } else if (!onDc && node.isPending) {
    clear(draft, Flag.runnable);
  } else if (draft.needs === 'nothing') {
    draft.reason = undefined;
    if (node.kind === 'guest' && !plan.canFence(node)) clear(draft, Flag.runnable);
    else set(draft, Flag.runnable);
  } else {
    applyQuorumPolicy(plan, draft, subject);
  }
}

function applyQuorumPolicy(plan: PlanNodes, draft: ActionDraft, subject: Subject): void {
  switch (quorumPolicy(plan, subject)) {
    case 'stop':
      clear(draft, Flag.runnable);
      draft.reason = 'no quorum';
      return;
    case 'freeze':
      if (subject.of.activeNodes.length === 0 || subject.nextRole > subject.role || mayHaveLeft(plan, subject)) {
        clear(draft, Flag.runnable);
        draft.reason = 'quorum freeze';
      }
      return;
    default:
      set(draft, Flag.runnable);
  }
}

/**
 * Whether the resource was migrating to an offline node that has not reported since. Only a quorate partition can fence
 * that node, so restarting in place could create a second active copy.
 */
function mayHaveLeft({ clusterState }: PlanNodes, { of: instance }: Subject): boolean {
  if (!clusterState.options.isLive || instance.kind !== 'primitive') return false;
  const isUnreported = ({ operation, migrateTarget = '', isClosed }: OperationRecord): boolean =>
    operation === 'migrate_to' && isClosed !== true && clusterState.nodeByName.get(migrateTarget)?.isOnline === false;
  return instance.histories.some(({ source }) => source.operations.some(isUnreported));
}

function quorumPolicy(plan: PlanNodes, subject: Subject): string {
  const { hasQuorum, options } = plan.clusterState;
  if (hasQuorum) return 'ignore';
  if (options.noQuorumPolicy !== 'demote') return options.noQuorumPolicy;
  if (subject.role < Role.unpromoted) return 'stop';
  if (subject.nextRole > Role.unpromoted) {
    subject.nextRole = Role.unpromoted;
    subject.roleReason = 'no-quorum-policy=demote';
  }
  return 'ignore';
}
