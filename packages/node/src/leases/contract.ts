/** What the node and its host exchange about the leases of a fast failover (decision 31). */
import type { AgentCommand } from '@systole/ra';

/** A process that runs these commands when the node has been without quorum for `durationMs`, even if the daemon has died. */
export interface LeaseGuard {
  readonly service: string;
  readonly durationMs: number;
  /** They run first. */
  readonly addresses: readonly AgentCommand[];
  readonly programs: readonly AgentCommand[];
  /** The primitives that the commands end. */
  readonly targets: readonly string[];
}

/** Replaces all guards, including those of an earlier run of the daemon. */
export interface GuardLeases {
  readonly type: 'guardLeases';
  readonly guards: readonly LeaseGuard[];
  /** The leases that they enforce, as they will be published. */
  readonly leases: string;
}

/** The daemon's previous run has left guards, on which the other nodes may still rely. */
export interface GuardsInherited {
  readonly type: 'guardsInherited';
}

/** The leases whose guards are running. Empty if one has failed. */
export interface LeasesGuarded {
  readonly type: 'leasesGuarded';
  readonly leases: string;
}
