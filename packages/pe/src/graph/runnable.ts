/** Whether an action can be done at all, before orders are looked at: its node is there, and quorum allows it. */
import type { OperationRecord } from '@systole/cib';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { clear, Flag, isPseudo, set } from './draft.ts';
import { Role } from './subject.ts';
import type { Draft, Subject } from './plan-elements.ts';

/** What a plan knows of its nodes. */
interface PlanNodes {
  readonly clusterState: ClusterState;
  readonly isOnline: (node: Node) => boolean;
  readonly isUnclean: (node: Node) => boolean;
  readonly needsReset: (node: Node) => boolean;
  readonly canFence: (node: Node) => boolean;
  readonly mustFence: (node: Node, reason: string) => void;
}

/** Marks it as runnable or not; a node that can neither be asked nor trusted turns out to need fencing. */
export function judge(plan: PlanNodes, draft: Draft, subject: Subject): void {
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
    judgeByQuorum(plan, draft, subject);
  }
}

function judgeByQuorum(plan: PlanNodes, draft: Draft, subject: Subject): void {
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
 * It was sent to a node that is out of reach, and has not told since. Only a partition with quorum can fence that node: a
 * restart in place would make a second copy (simulator, with migrations, seed 1605716).
 */
function mayHaveLeft({ clusterState }: PlanNodes, { of: instance }: Subject): boolean {
  if (!clusterState.options.isLive || instance.kind !== 'primitive') return false;
  const isUnheard = ({ operation, migrateTarget = '', isClosed }: OperationRecord): boolean =>
    operation === 'migrate_to' && isClosed !== true && clusterState.nodeByName.get(migrateTarget)?.isOnline === false;
  return instance.histories.some(({ source }) => source.operations.some(isUnheard));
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
