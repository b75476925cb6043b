/** Decides which leases this node holds, and in which order it guards and publishes them. */
import { type Cib, fastFailoversOf, formatLeases, isServiceManaged, type Lease, soleCopyOf } from '@systole/cib';
import { isInMaintenance, leasesOf } from '@systole/crm';
import { deviceWaitMs } from '@systole/messaging';
import { CLAIM_WAIT_MS } from '@systole/quorum';
import type { AgentCommand } from '@systole/ra';
import type { GuardLeases, LeaseGuard } from './contract.ts';

/** How long a node may be without quorum after it has lost its peer, while it waits for a quorum device's vote. */
const voteWaitMs = { arbiter: deviceWaitMs, disk: deviceWaitMs, http: CLAIM_WAIT_MS } as const;

export interface LeaseFacts {
  readonly cib: Cib;
  readonly self: string;
  readonly hasQuorum: boolean;
  /** The other members would have no quorum without this one. */
  readonly isLastVote: boolean;
  /** No other partition can have quorum together with this one. */
  readonly isSupported: boolean;
  readonly device: keyof typeof voteWaitMs | undefined;
  readonly killCommandOf: (resource: string) => AgentCommand | undefined;
}

/**
 * A service has a lease while any of its addresses or programs may be running here, unless the operator has taken control of it, or no
 * other node could take over, for lack of its data or of quorum.
 */
export function wantedGuards({ cib, self, isLastVote, isSupported, device, killCommandOf }: LeaseFacts): GuardLeases {
  const { configuration } = cib;
  const candidates = isSupported && !isLastVote && !isInMaintenance(cib, self) ? fastFailoversOf(configuration) : [];
  const guards = candidates.flatMap(({ service, delayMs, obstacle }): readonly (LeaseGuard & Lease)[] => {
    const { name, servers, volume } = service;
    const addressIds = service.addresses.map(({ id }) => id);
    const addresses = addressIds.flatMap((id) => killCommandOf(id) ?? []);
    const programs = servers.flatMap((id) => killCommandOf(id) ?? []);
    if (obstacle !== undefined || volume === undefined || addresses.length + programs.length === 0) return [];
    if (!isServiceManaged(configuration, service) || soleCopyOf(cib, volume)?.node === self) return [];
    const targets = [...addressIds, ...servers];
    const durationMs = delayMs + (device === undefined ? 0 : voteWaitMs[device]);
    return [{ service: name, durationMs, resources: [volume.primitive, ...targets], targets, addresses, programs }];
  });
  return { type: 'guardLeases', guards, leases: formatLeases(guards) };
}

/**
 * A withdrawal without quorum would not reach the nodes that rely on the leases, so they stay until their services have stopped. A new
 * lease would only kill its service.
 */
export const mustKeep = ({ guards }: GuardLeases, { hasQuorum, killCommandOf }: LeaseFacts): boolean =>
  !hasQuorum &&
  (guards.length === 0 || guards.some(({ targets }) => targets.some((id) => killCommandOf(id) !== undefined)));

/** The members that have published a lease. */
export const leaseHolders = ({ configuration, status }: Cib): readonly string[] =>
  (fastFailoversOf(configuration).length === 0 ? [] : status.nodes)
    .filter((state) => state.inCluster === 'true' && leasesOf(state).length > 0)
    .map(({ id, name = id }) => name);

export interface LeaseState {
  readonly wanted: string;
  /** What the host has confirmed since it was last asked for other leases. */
  readonly guarded: string;
  readonly published: string;
}

/** The other nodes rely on what is published, so a lease is published after its guard has started, and withdrawn before that changes. */
export const leaseSteps = ({ wanted, guarded, published }: LeaseState): { mayReplace: boolean; publishes: string } => ({
  mayReplace: published === '' || published === wanted,
  publishes: guarded === wanted ? wanted : '',
});
