/** The DLM lockspaces as the status reports them. */
import type { LockspaceRow } from '@systole/api';
import type { Instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';

export const lockspaceRows = (node: Pick<ClusterNode, 'lockspaces'>, now: Instant): readonly LockspaceRow[] =>
  node.lockspaces(now).map(({ waitsFor, waitsMs = 0, ...space }) => ({
    ...space,
    ...(waitsFor === undefined ? {} : { waitsFor: { ...waitsFor, forMs: waitsMs } }),
  }));
