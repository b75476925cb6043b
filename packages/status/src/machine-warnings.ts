/** Conditions of a member's machine that cause no failure yet. Each member publishes its own in private attributes. */
import type { NodeRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { defined } from '@systole/kernel';

export const lowSpaceAttribute = '#low-disk-space';
export const linkTrackingAttribute = '#link-tracking-problem';

export function machineWarningsOf(cib: Cib, node: string): Pick<NodeRow, 'lowDiskSpace' | 'linkTrackingProblem'> {
  const attributes = transientAttributes(nodeState(cib, node));
  return defined({
    lowDiskSpace: attributes.get(lowSpaceAttribute),
    linkTrackingProblem: attributes.get(linkTrackingAttribute),
  });
}
