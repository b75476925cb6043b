/** Decides whether there is current evidence that a resource works. The absence of a failure is none. */
import { nodeFacts, type OperationRecord, readFact } from '@systole/cib';
import { exitCode } from '@systole/kernel';
import type { ClusterState, History, Node } from '../observe/cluster-state.ts';
import { isPending } from '../observe/records.ts';

/** How long the result of a start or a probe counts. The first monitor normally follows it immediately. */
const resultCountsMs = 15_000;

export interface MissingEvidence {
  /** `disconnected`: its remote or guest node cannot report. `unmonitored`: no recurring monitor is running. */
  readonly cause: 'disconnected' | 'unmonitored';
  /** Unix time in milliseconds until which an earlier result still counts. */
  readonly since: number;
}

const runningCodes: ReadonlySet<number> = new Set([
  exitCode.ok,
  exitCode.promoted,
  exitCode.degraded,
  exitCode.degradedPromoted,
]);

const showsRunning = (record: OperationRecord): boolean =>
  !isPending(record) && record.operation !== 'stop' && runningCodes.has(record.exitCode);

/** The engine counts a remote or guest node as online while it reconnects. For a guest, that can be the whole fencing grace period. */
function isConnected({ nodes }: ClusterState, { name, kind, isOnline, status }: Node): boolean {
  const isRetrying = (member: Node): boolean =>
    member.isOnline && readFact(member.attributes, nodeFacts.brokenLink, name) === true;
  return isOnline && status?.inCluster !== 'false' && (kind === 'member' || !nodes.some(isRetrying));
}

/** A recurring monitor records only changes, so its last success counts for as long as its node is connected. */
export function missingEvidence(state: ClusterState, histories: readonly History[]): MissingEvidence | undefined {
  const connected = histories.filter(({ node }) => isConnected(state, node));
  if (connected.length < histories.length) return { cause: 'disconnected', since: 0 };
  const results = connected.flatMap(({ observation }) => observation.current.filter(showsRunning));
  if (results.some(({ intervalMs }) => intervalMs > 0)) return undefined;
  const ends = results.map(({ lastChange = 0, execMs = 0 }) => lastChange * 1000 + execMs + resultCountsMs);
  return { cause: 'unmonitored', since: Math.max(0, ...ends) };
}
