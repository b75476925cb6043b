/** Recognizes a copy of a resource that something other than the cluster has started, from the exit reason of its probe. */
import type { AgentResult } from '@systole/kernel';
import type { ResourceHistory } from './status.ts';

/** `external_start` in `ra/agents/ocf.sh` writes it. */
const prefix = 'started outside the cluster: ';

/** Who started the resource, if the result is that of a probe that knows. */
export const externalStartIn = ({ exitCode, exitReason }: AgentResult): string | undefined =>
  exitCode === 0 && exitReason?.startsWith(prefix) === true ? exitReason.slice(prefix.length) : undefined;

/** Who started the copy on a node, unless the cluster has adopted it since by monitoring or changing it. */
export function externalStartOf({ operations }: ResourceHistory): string | undefined {
  const newest = Math.max(...operations.map(({ callId }) => callId));
  const record = operations.find(({ callId }) => callId === newest);
  return record?.intervalMs === 0 ? externalStartIn(record) : undefined;
}
