/** Engine configuration. The operator sets three timers; all others are derived from them. */
import { clusterMembersMax, invariant, type NodeId } from '@systole/kernel';
import type { Address } from '../view/view.ts';
import type { ClusterKey } from '../wire/seal.ts';

export interface Configuration {
  readonly clusterName: string;
  readonly self: NodeId;
  /** All nodes of the cluster, including this one. Datagrams from any other node are dropped. */
  readonly nodes: readonly NodeId[];
  /** All keys are accepted for incoming datagrams. Exactly one is primary and encrypts outgoing ones. */
  readonly keys: readonly ClusterKey[];
  /** Between 1 and 8 links. */
  readonly links: readonly LinkConfiguration[];
  readonly linkMode: LinkMode;
  readonly timing: Timing;
  /** Largest message in bytes, ≤ 16 MiB. */
  readonly messageBytesMax: number;
  /** Inclusive range of protocol versions that this node supports. */
  readonly protocol: { readonly min: number; readonly max: number };
}

/** `passive`: data uses the best link. `active`: data uses every link. `rotate`: data uses the links round-robin. */
type LinkMode = 'passive' | 'active' | 'rotate';

export interface LinkConfiguration {
  /** Unique link number, 0 … 7. */
  readonly id: number;
  /** `auto`: multicast, with unicast to each peer that multicast does not reach. */
  readonly mode: 'auto' | 'multicast' | 'unicast';
  /** Links with a higher priority are preferred. */
  readonly priority: number;
  /** Maximum size of an IP packet, in bytes. */
  readonly mtu: number;
  readonly family: 4 | 6;
  /** This node's address on the link, if known. */
  readonly host?: string;
  /** The UDP port on which all nodes receive unicast. Absent if they do not use the same one. */
  readonly port?: number;
  /** The multicast group, for diagnostics. */
  readonly group?: string;
  /** Statically configured unicast addresses. Other addresses are learned from authenticated datagrams. */
  readonly peers?: readonly { readonly node: NodeId; readonly address: Address }[];
  /** The machines that a restore has replaced. They get a heartbeat every second, so that they yield. */
  readonly formerPeers?: readonly Address[];
}

/** The timers that the operator configures, in milliseconds. */
export interface Timing {
  readonly heartbeatMs: number;
  /** Lower bound of the adaptive heartbeat timeout. */
  readonly suspectMs: number;
  /** Upper bound of the adaptive heartbeat timeout. */
  readonly suspectMaxMs: number;
}

export const timingProfiles = {
  lan: { heartbeatMs: 50, suspectMs: 350, suspectMaxMs: 2000 },
  /** For machines that are never paused externally, for example by a hypervisor (decision 20). */
  fast: { heartbeatMs: 20, suspectMs: 150, suspectMaxMs: 2000 },
  wan: { heartbeatMs: 200, suspectMs: 1500, suspectMaxMs: 6000 },
  /**
   * With default settings, a Corosync ring can stall for 8 s (11 s with five nodes) without any node having failed.
   * Each message makes the token rotate about 30 times, so a 250 ms heartbeat interval would double the CPU cost.
   */
  corosync: { heartbeatMs: 500, suspectMs: 15_000, suspectMaxMs: 30_000 },
} as const satisfies Record<string, Timing>;

/** Each release adds a protocol version, and keeps only that of the previous release. Older peers never share a view with it. */
export const protocolRange = { min: 4, max: 5 } as const;

/**
 * The remaining protocol timers, in milliseconds, derived from the three configured ones. `docs/design/protocol.md`
 * lists them.
 */
export interface DerivedTiming extends Timing {
  /** Interval between membership evaluations while a change is pending. */
  readonly evaluateMs: number;
  /** Maximum age of an echo that still counts as evidence of two-way connectivity. */
  readonly freshMs: number;
  /** How long a partial network failure may last before a node is excluded for it. */
  readonly partialMs: number;
  /** How long a merge is delayed, so that several nodes can join in one view change. */
  readonly mergeMs: number;
  /** How long a starting node waits for peers before it forms a singleton view. */
  readonly joinMs: number;
  /** How long each node waits for the previous one in rank to initiate a view change before doing so itself. */
  readonly takeoverMs: number;
  readonly attemptRetryMs: number;
  /** The initiator's timeout for one phase of an attempt. */
  readonly phaseMs: number;
  /** A member's timeout for the initiator to complete the attempt. */
  readonly flushMs: number;
  /** Duration of the quorum lease: how long quorum remains valid without a new confirmation. */
  readonly leaseMs: number;
  /** How long quorum may be uncertain, or a membership change may last, before `no-quorum-policy` applies. */
  readonly uncertainMs: number;
  /** A step that is late by more than this means that the local node was paused. */
  readonly pauseMs: number;
}

export function derivedTiming(timing: Timing): DerivedTiming {
  const h = timing.heartbeatMs;
  return {
    ...timing,
    evaluateMs: 20,
    freshMs: 12 * h,
    partialMs: 6 * h,
    mergeMs: 5 * h,
    joinMs: 6 * h,
    takeoverMs: 3 * h,
    attemptRetryMs: Math.floor(h / 2),
    phaseMs: 20 * h,
    flushMs: 30 * h,
    leaseMs: 2 * timing.suspectMs,
    uncertainMs: Math.max(20_000, 3 * timing.suspectMaxMs),
    pauseMs: 3 * Math.max(20, Math.floor(h / 2)),
  };
}

/** @throws InvariantError if the configuration breaks a rule that schema validation should have enforced. */
export function checkConfiguration(configuration: Configuration): void {
  const { nodes, self, links, keys, timing } = configuration;
  invariant(nodes.includes(self), 'this node is not in the node list');
  invariant(new Set(nodes).size === nodes.length, 'a node is listed twice');
  invariant(nodes.length <= clusterMembersMax, `more than ${clusterMembersMax} nodes`);
  invariant(
    nodes.every((node) => Number.isInteger(node) && node >= 1 && node <= 65535),
    'a node id is outside 1 … 65535',
  );
  invariant(links.length >= 1 && links.length <= 8, 'there must be 1 to 8 links');
  invariant(new Set(links.map(({ id }) => id)).size === links.length, 'a link is listed twice');
  invariant(
    links.every(({ id }) => Number.isInteger(id) && id >= 0 && id <= 7),
    'a link id is outside 0 … 7',
  );
  invariant(keys.filter(({ primary }) => primary).length === 1, 'exactly one key must be primary');
  invariant(
    timing.heartbeatMs >= 10 && timing.suspectMs >= 3 * timing.heartbeatMs && timing.suspectMaxMs >= timing.suspectMs,
    'timing: heartbeat ≥ 10 ms, suspect ≥ 3 heartbeats, suspect_max ≥ suspect',
  );
}
