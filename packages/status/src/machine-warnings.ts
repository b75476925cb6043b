/** Conditions of a member's machine that cause no failure yet. Each member publishes its own in private attributes. */
import type { NodeRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { defined } from '@systole/kernel';

export const lowSpaceAttribute = '#low-disk-space';
export const fullRunDirectoryAttribute = '#full-run-directory';
export const diskStallAttribute = '#disk-stall';
export const linkTrackingAttribute = '#link-tracking-problem';

export function machineWarningsOf(
  cib: Cib,
  node: string,
): Pick<NodeRow, 'lowDiskSpace' | 'fullRunDirectory' | 'linkTrackingProblem' | 'diskStall'> {
  const attributes = transientAttributes(nodeState(cib, node));
  const [, from, to] = /^(\d+);(\d+)$/.exec(attributes.get(diskStallAttribute) ?? '') ?? [];
  return defined({
    diskStall: from === undefined ? undefined : { from: Number(from), to: Number(to) },
    lowDiskSpace: attributes.get(lowSpaceAttribute),
    fullRunDirectory: attributes.get(fullRunDirectoryAttribute),
    linkTrackingProblem: attributes.get(linkTrackingAttribute),
  });
}
