/** The cluster-wide settings in effect on this node, for the commands that change them. */
import type { NetworkReport } from '@systole/api';
import type { EngineStatus } from '@systole/messaging';
import { isNeededForQuorum, type NodeConfiguration, witnessHolder } from '@systole/node';
import { membershipOf, type MembershipSources } from './membership.ts';

type Quorum = NodeConfiguration['quorum'];
type Members = NonNullable<NetworkReport['members']>;

export function networkReport(
  sources: MembershipSources,
): NetworkReport & Required<Pick<NetworkReport, 'members' | 'quorum'>> {
  const { node } = sources;
  const { quorumSettings: settings, self } = node;
  const status = node.messagingStatus(sources.now());
  const { links, members: online } = membershipOf(sources);
  const names = [self, ...status.peers.flatMap((peer) => node.nodeName(peer.node) ?? [])];
  const votes = {
    members: online.map((member) => member.node),
    cib: node.cib,
    fencing: node.fencingHistory,
    settings,
    status,
  };
  const holder = witnessHolder(votes, status.view);
  const members = names.map((name) => ({
    name,
    isOnline: online.some((member) => member.node === name),
    votes: settings.votes?.[name] ?? 1,
    isNeededForQuorum: isNeededForQuorum(name, votes),
    ...(name === holder ? { holdsWitnessLease: true } : {}),
    addresses: Object.fromEntries(
      links.flatMap(({ id, address: own, peers }) => {
        const address = name === self ? own : peers.find((peer) => peer.node === name)?.address;
        return address === undefined ? [] : [[id, address]];
      }),
    ),
  }));
  const tieRule = tieRuleOf(settings);
  const quorum = {
    ...(tieRule === undefined ? {} : { tieRule }),
    ...(settings.device === undefined ? {} : { device: settings.device.kind }),
    ...((settings.device?.kind ?? 'arbiter') !== 'arbiter' && status.deviceLeaseMs === 0
      ? { idleWitnessVotes: status.memory.base.deviceVotes }
      : {}),
    isSettled: isSettled(settings, members, status, (id) => node.nodeName(id)),
  };
  return { ...node.network, ...(sources.isOverCorosync === true ? { isOverCorosync: true } : {}), members, quorum };
}

function tieRuleOf(settings: Quorum): NonNullable<NetworkReport['quorum']>['tieRule'] {
  if ((settings.twoNode ?? false) !== false) return 'two_node';
  if ((settings.autoTieBreaker ?? false) !== false) return 'auto_tie_breaker';
  if (settings.lastManStanding === true) return 'last_man_standing';
  return settings.allowDownscale === true ? 'allow_downscale' : undefined;
}

function isSettled(
  { device, lastManStanding = false }: Quorum,
  members: Members,
  { memory: { base, pending }, deviceLeaseMs }: EngineStatus,
  nameOf: (id: number) => string | undefined,
): boolean {
  const counted = new Map(base.voters.map(({ node, votes }) => [nameOf(node), votes]));
  const hasOnlyMembers = counted.keys().every((voter) => members.some(({ name }) => name === voter));
  const hasAllVotes = members.every(({ name, isOnline, votes }) => !isOnline || counted.get(name) === votes);
  // With last_man_standing, the device has no vote while the nodes' total is odd.
  const hasDevice =
    device === undefined ? base.deviceVotes === 0 && deviceLeaseMs === 0 : base.deviceVotes > 0 || lastManStanding;
  return pending === undefined && hasOnlyMembers && hasAllVotes && hasDevice;
}
