/** Describes what the failover of a resource waits for, and why. `verify`, commits and `service list` use the same words. */
import type { Configuration } from '../model/configuration.ts';
import { clusterOption } from '../options/read.ts';
import { clusterRecoveryClass, recoveryOf } from './recovery-class.ts';

/** The obstacle at the end of a chain of ties, and the resource that it holds back directly. */
export function rootObstacle(configuration: Configuration, id: string) {
  const { obstacle } = recoveryOf(configuration, id);
  for (let found = obstacle && { id, obstacle }; ;) {
    if (found === undefined || !('other' in found.obstacle)) return found;
    const { other } = found.obstacle;
    const next = recoveryOf(configuration, other).obstacle;
    if (next === undefined || next.type === 'single-copy') return found;
    found = { id: other, obstacle: next };
  }
}

/** Why a resource is not stateless, as a clause that can follow "because". Undefined if it is. */
export function whyNotStateless(configuration: Configuration, resource: string): string | undefined {
  const root = rootObstacle(configuration, resource);
  if (root === undefined) return undefined;
  const { id, obstacle } = root;
  switch (obstacle.type) {
    case 'single-copy':
      return `${id} does not allow duplicates`;
    case 'attribute':
      return `${id} has the meta attribute ${obstacle.name}`;
    case 'agent':
      return `${id} is a ${obstacle.kind}`;
    case 'ticket':
      return `the constraint ${obstacle.id} makes ${id} depend on a ticket`;
    case 'group':
      return `${obstacle.id} contains ${obstacle.other}, which does not allow duplicates`;
    case 'colocation':
    case 'order':
      return `the ${obstacle.type} ${obstacle.id} ties ${id} to ${obstacle.other}, which does not allow duplicates`;
  }
}

/** What the failover of a resource that is not stateless waits for in this cluster. Undefined if it waits for nothing. */
export function clusterWait(configuration: Configuration): string | undefined {
  if (clusterOption(configuration, 'fencing-enabled')) return 'quorum and fencing';
  return clusterRecoveryClass(configuration) === 'exclusive' ? 'quorum' : undefined;
}
