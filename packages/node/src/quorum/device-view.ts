/**
 * The view as a quorum device sees it: without its learners. The device votes only for nodes that have the newest state,
 * and knows them by name, so it must not see the name of one that has lost its data.
 */
import type { NodeId } from '@systole/kernel';
import { type EngineStatus, lineageOf } from '@systole/messaging';

interface DeviceView {
  readonly members: readonly NodeId[];
  readonly lineage: number;
  readonly storedOn: readonly NodeId[];
}

export function deviceView(status: Pick<EngineStatus, 'view' | 'learners' | 'memory' | 'storedOn'>): DeviceView {
  const { view, learners = [], memory, storedOn } = status;
  const intact = view.members.filter(({ node }) => !learners.includes(node));
  const members = intact.map(({ node }) => node);
  return {
    members,
    lineage: lineageOf({ ...view, members: intact }, memory.lineage),
    storedOn: storedOn.filter((node) => members.includes(node)),
  };
}
