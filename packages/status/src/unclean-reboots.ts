/** A member's latest reboot without a shutdown, which it publishes in a private attribute. */
import type { UncleanReboot } from '@systole/api';
import type { Cib } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import type { NodeRequest } from '@systole/node';

export const uncleanRebootAttribute = '#unclean-reboot';

/** Any member may set this value. The node then forgets the reboot, and deletes the attribute. */
export const dismissedReboot = 'dismissed';

export const formatUncleanReboot = ({ at, cause = '' }: UncleanReboot): string => `${at};${cause}`;

export function uncleanRebootOf(cib: Cib, node: string): UncleanReboot | undefined {
  const value = transientAttributes(nodeState(cib, node)).get(uncleanRebootAttribute) ?? '';
  const [, at, cause = ''] = /^(\d+);(.*)$/s.exec(value) ?? [];
  return at === undefined ? undefined : { at: Number(at), ...(cause === '' ? {} : { cause }) };
}

/** The requests that dismiss the reboot of one node, or of all. A member that has just joined may not have published it yet. */
export const rebootDismissals = (cib: Cib, target: string | undefined): readonly NodeRequest[] =>
  cib.status.nodes.flatMap(({ name: node = '', inCluster, isRemote = false }) =>
    (target ?? node) === node && inCluster === 'true' && !isRemote
      ? { type: 'setAttributes', node, values: { [uncleanRebootAttribute]: dismissedReboot }, isPrivate: true }
      : [],
  );
