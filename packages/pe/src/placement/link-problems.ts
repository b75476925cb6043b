/** Keeps floating addresses off the nodes that report a problem with one of their interfaces. */
import {
  allowsDuplicates,
  describeLinkProblem,
  INFINITY,
  isAddressAgent,
  linkProblemPrefix,
  parseLinkProblem,
} from '@systole/cib';
import { ABSENT, addScoreDeep, type PlacementState, type Slot } from './placement-state.ts';

/**
 * If no node with a working link can take an address, it stays where it is. Otherwise a switch reboot would stop every
 * service that depends on the address, and nothing would be gained. An address that allows duplicates is always
 * released, because a node in another partition may have taken it.
 */
export function applyLinkProblems(state: PlacementState): void {
  const { configuration } = state.clusterState.cib;
  for (const slot of state.slots) {
    const { instance } = slot;
    if (instance.kind !== 'primitive' || !isAddressAgent(instance.agent)) continue;
    const attribute = `${linkProblemPrefix}${instance.configId}`;
    const problems = state.nodeSlots.map(({ node }) => parseLinkProblem(node.attributes.get(attribute)));
    if (problems.every((problem) => problem === undefined)) continue;
    const hasAlternative = state.nodeSlots.some(
      ({ index, isAvailable }) => isAvailable && problems[index] === undefined && isAllowed(slot, index),
    );
    const isStrict = hasAlternative || instance.isFailed || allowsDuplicates(configuration, instance.configId);
    for (const [index, problem] of problems.entries()) {
      if (problem === undefined || !(isStrict || problem.kind === 'missing')) continue;
      addScoreDeep(state, slot, index, -INFINITY, { type: 'status', reason: describeLinkProblem(problem) });
    }
  }
}

/** Whether the address, and the rest of its group, may run on a node. */
function isAllowed(slot: Slot, index: number): boolean {
  const together = slot.parent?.instance.kind === 'group' ? slot.parent.children : [slot];
  return together.every(({ scores }) => scores[index] !== ABSENT && (scores[index] ?? -1) >= 0);
}
