/**
 * S1 without fencing. A node that is merely partitioned stops its services, and the others wait long enough for that.
 * There is therefore no second copy until a fault occurs that can keep a node from stopping its services in time.
 */
import { leavesNodesAbleToStop } from '../../plan/harmless-faults.ts';
import { type ClusterSettings, hasOutsideMachines } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';
import { exclusive } from './s1-exclusive.ts';

/**
 * Whether at most one partition can have quorum, the others stop everything, and no services run on nodes without a
 * vote.
 */
const stopsWhenCutOff = (settings: ClusterSettings): boolean =>
  settings.quorum !== 'twoNode' &&
  ['stop', 'demote', 'suicide'].includes(settings.noQuorumPolicy) &&
  !hasOutsideMachines(settings);

export function exclusiveWithoutFencing(settings: ClusterSettings): Law {
  const law = exclusive(settings);
  let applies = stopsWhenCutOff(settings);
  return {
    ...law,
    see: (event, world) => {
      if (event.type === 'fault' && !leavesNodesAbleToStop(event.fault)) applies = false;
      return applies ? law.see(event, world) : undefined;
    },
  };
}
