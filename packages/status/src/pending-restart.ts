/** A daemon whose version differs from the installed package, as its node publishes that in a private attribute. */
import type { NodeRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';

export type PendingRestart = NonNullable<NodeRow['pendingRestart']>;

export const pendingRestartAttribute = '#pending-restart';

export const formatPendingRestart = ({ running, installed }: PendingRestart): string => `${running};${installed}`;

export function pendingRestartOf(cib: Cib, node: string): PendingRestart | undefined {
  const [running, installed] = transientAttributes(nodeState(cib, node)).get(pendingRestartAttribute)?.split(';') ?? [];
  return running === undefined || installed === undefined ? undefined : { running, installed };
}
