/** Dismisses a member's report of a reboot without a shutdown. */
import { type Cib, factRequest, nodeFacts } from '@systole/cib';
import type { NodeRequest } from '@systole/node';

/** Any member may set this value. The node then forgets the reboot, and deletes the attribute. */
export const dismissedReboot = 'dismissed';

/** The requests that dismiss the reboot of one node, or of all. A member that has just joined may not have published it yet. */
export const rebootDismissals = (cib: Cib, target: string | undefined): readonly NodeRequest[] =>
  cib.status.nodes.flatMap(({ name: node = '', inCluster, isRemote = false }) =>
    (target ?? node) === node && inCluster === 'true' && !isRemote
      ? factRequest(node, { [nodeFacts.uncleanReboot.name]: dismissedReboot })
      : [],
  );
