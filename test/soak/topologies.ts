/** The cluster layouts that the soak runs. */

export interface Topology {
  readonly nodes: readonly string[];
  /** The nodes use an arbiter, which they know by its DNS name. */
  readonly hasArbiter: boolean;
  /** The nodes use unicast and know each other by DNS name, instead of using multicast. */
  readonly hasNamedPeers: boolean;
}

const nodes = (count: number): readonly string[] => Array.from({ length: count }, (_, index) => `n${index + 1}`);

export const topologies = {
  five: { nodes: nodes(5), hasArbiter: false, hasNamedPeers: false },
  three: { nodes: nodes(3), hasArbiter: false, hasNamedPeers: false },
  arbiter: { nodes: nodes(2), hasArbiter: true, hasNamedPeers: false },
  unicast: { nodes: nodes(3), hasArbiter: false, hasNamedPeers: true },
} as const satisfies Record<string, Topology>;

export type TopologyName = keyof typeof topologies;

export const topologyNames = Object.keys(topologies) as readonly TopologyName[];

export const ARBITER = 'arbiter';

/** Every machine that has a vote. */
export const votersOf = ({ nodes, hasArbiter }: Topology): readonly string[] =>
  hasArbiter ? [...nodes, ARBITER] : nodes;
