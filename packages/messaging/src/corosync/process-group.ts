/**
 * Events from Corosync's closed process group library (`libcpg`). All members of a ring receive the same events in the
 * same order; the partitions of a split ring know nothing of each other.
 */

export interface GroupMember {
  /** The machine's `nodeid` in Corosync's configuration, starting at 1. */
  readonly machine: number;
  /** The process id on that machine. */
  readonly process: number;
}

export type ProcessGroupEvent =
  /** This process has joined the group as `self` and may send. */
  | { readonly type: 'joined'; readonly self: GroupMember }
  /** The current members, and the processes that have left, have exited or are no longer in this machine's ring. */
  | { readonly type: 'members'; readonly members: readonly GroupMember[]; readonly left: readonly GroupMember[] }
  /** A message, delivered to every member including the sender. */
  | { readonly type: 'message'; readonly from: GroupMember; readonly bytes: Uint8Array }
  /** The local Corosync has stopped or has closed the connection. */
  | { readonly type: 'ended' };
