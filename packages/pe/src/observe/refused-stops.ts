/** Keeps a service in operation after its program has refused to stop. `refused-stops.ts` in `crm` decides for how long. */
import type { Draft, PrimitiveInstance } from './cluster-state.ts';
import { hasStandingRefusal } from './fail-counts.ts';

/** A copy that has failed since, or whose node is lost, is recovered as usual. */
export function hasRefusedStop({ copies, histories, historyId }: PrimitiveInstance): boolean {
  const [copy] = copies;
  if (copy === undefined || copies.length > 1 || !hasStandingRefusal(copy.node, historyId)) return false;
  const { node, failure, pending } = copy;
  if (failure !== undefined || pending?.operation === 'stop' || !node.isOnline || node.isUnclean) return false;
  const observation = histories.find((one) => one.node === node)?.observation;
  return (
    observation?.failures.some(
      ({ response, record }) => response === 'resume' && observation.current.includes(record),
    ) === true
  );
}

/** The earlier members of its group cannot stop before it does. The later ones, such as its address, start again. */
export function keepInService(instance: PrimitiveInstance): void {
  const { parent } = instance;
  const members: readonly Draft<PrimitiveInstance>[] = parent?.kind === 'group' ? parent.children : [instance];
  for (const [index, member] of members.entries()) {
    if (member.targetRole === 'Stopped' && instance.definition.settings.targetRole === 'Stopped')
      member.targetRole = undefined;
    if (index <= members.indexOf(instance) && member.copies.length === 1 && !member.isFailed) member.cannotStop = true;
  }
}
