/** The messaging thread's interface to a quorum device: an arbiter, a shared disk or an HTTP object. */
import type { ClusterKey, EngineInput, EngineStatus } from '@systole/messaging';

export interface QuorumDeviceTransport {
  /** Call whenever the engine's view, activity or voter set may have changed. */
  update(status: EngineStatus): void;
  /** Switches to a new set of cluster keys. */
  useKeys(keys: readonly ClusterKey[]): void;
  /** Resolves once a node that has left the cluster has released its lease, or has given up. */
  released?(): Promise<void>;
  close(): void;
}

export interface QuorumDeviceEvents {
  readonly give: (input: EngineInput) => void;
  /** Reports whether any arbiter replies with a key other than the cluster's primary key. */
  readonly behind: (areBehind: boolean) => void;
  /** Reports why this node cannot use the device, or undefined when it can again. */
  readonly problemChanged: (problem: string | undefined) => void;
  /** The device's vote has changed. */
  readonly voteChanged: (vote: 'grant' | 'deny' | 'wait', reason: string) => void;
}
