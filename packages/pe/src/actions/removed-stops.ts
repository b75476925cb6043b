/**
 * Orders the stops of removed resources. Their ordering constraints were deleted with them (for example, a database on
 * a file system on a volume), so they stop in reverse start order: a resource that started on a node after another's
 * start had completed stops first.
 */
import { startCallsName } from '@systole/cib';
import { OrderFlag } from '../graph/order-flags.ts';
import type { Side } from '../graph/order-request.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { primitive } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { isLeaving } from './successors.ts';
import type { Subject } from '../graph/plan-elements.ts';
import { historyOn } from '../read-status/resource-history.ts';

export function orderRemovedStops(plan: ActionPlan): void {
  const onNode = new Map<Node, StartedOn[]>();
  for (const subject of plan.roots.filter(isLeaving)) {
    for (const node of subject.of.activeNodes) {
      const calls = startCalls(subject, node);
      if (calls === undefined) continue;
      const here = onNode.get(node) ?? [];
      onNode.set(node, here);
      here.push({ subject, ...calls });
    }
  }
  for (const here of onNode.values()) {
    for (const enqueue of here) {
      const before = here.filter(({ ended }) => ended < enqueue.began);
      // Skip orderings that are already implied through a resource that started in between.
      const latest = Math.max(...before.map(({ began }) => began));
      for (const earlier of before) {
        if (earlier.ended < latest) continue;
        plan.order(stopOf(enqueue), stopOf(earlier), OrderFlag.ordered | OrderFlag.ifOnSameNode);
      }
    }
  }
}

interface StartedOn {
  readonly subject: Subject;
  /** Call id of the start (`began`), and the highest call id on the node when the start completed (`ended`). */
  readonly began: number;
  readonly ended: number;
}

const stopOf = ({ subject }: StartedOn): Side => ({ subject, key: 'stop_0' });

function startCalls(subject: Subject, node: Node): Pick<StartedOn, 'began' | 'ended'> | undefined {
  const entries = historyOn(primitive(subject), node)?.entries ?? [];
  const text = entries.flatMap(({ record }) => record.other?.[startCallsName] ?? []).at(-1) ?? '';
  const [began = Number.NaN, ended = Number.NaN] = text.split('-').map(Number);
  return Number.isInteger(began) && Number.isInteger(ended) ? { began, ended } : undefined;
}
