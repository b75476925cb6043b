/** Findings that explain why nodes cannot communicate, or only in a degraded way. */
import type { StatusFinding } from '@systole/api';
import { listed, unreachable } from '@systole/kernel';
import type { NetworkProblem } from './facts.ts';

/** `self` is the node that observed the problems. */
export const networkFindings = (self: string, problems: readonly NetworkProblem[] = []): readonly StatusFinding[] =>
  problems.map((problem) => ({ level: 'warning', about: {}, cures: [], ...describe(self, problem) }));

const rejoin = 'stop its daemon, move /etc/systole and /var/lib/systole aside, and run there: systole restore BACKUP';

function describe(self: string, problem: NetworkProblem): Pick<StatusFinding, 'code' | 'text' | 'advice'> {
  switch (problem.type) {
    case 'wrongKey':
      return {
        code: 'peer.wrongKey',
        text: `${problem.peer} (${problem.host}) and ${self} have different cluster keys, so they reject each other's packets`,
        advice:
          'copy /etc/systole/key from a working node to the other one, and restart the daemon there: systole cluster restart',
      };
    case 'otherCluster':
      return {
        code: 'peer.otherCluster',
        text: `${problem.peer} (${problem.host}) and ${self} have different cluster names, so they ignore each other's packets`,
        advice:
          'use the same cluster name in /etc/systole/systole.yaml on both, and restart the daemon that you changed: systole cluster restart',
      };
    case 'superseded':
      return {
        code: 'node.superseded',
        text: `${self} is kept out: the cluster was restored from a backup without this machine, so it stops its resources`,
        advice: `power this machine off, or let it join: ${rejoin}. To resume the old cluster instead, power off the restored machines, run systole cluster stop on all old nodes, and then systole cluster start`,
      };
    case 'olderGeneration':
      return {
        code: 'peer.superseded',
        text: `the machine at ${problem.host}, which was ${problem.peer} before the cluster was restored from a backup, is kept out`,
        advice: `power it off, or let it join: ${rejoin}`,
      };
    case 'laterGeneration':
      return {
        code: 'peer.restored',
        text: `the machine at ${problem.host} was restored from a backup of this cluster; it is ignored because it has no quorum or no resources`,
        advice:
          'power it off, unless it is meant to replace this cluster: once it has both, this cluster stops its resources',
      };
    case 'unknownNode':
      return {
        code: 'peer.unknown',
        text: `the machine at ${problem.host} cannot join, because its node name is not a member of this cluster`,
        advice: 'correct the node setting in its /etc/systole/systole.yaml, add it to the cluster, or stop its daemon',
      };
    case 'ownName':
      return {
        code: 'peer.duplicateName',
        text: `duplicate node name: the machine at ${problem.host} is also called ${self}`,
        advice:
          'change the node setting in /etc/systole/systole.yaml on one of the two, and restart the daemon there: systole cluster restart',
      };
    case 'oneWay':
      return {
        code: 'peer.oneWay',
        text: `${self} receives packets from ${listed(problem.peers)}, but its own are blocked or rejected there`,
        advice: `open ${problem.ports} in the firewall of ${listed(problem.peers)}, and check that systole status there lists ${self} as a node`,
      };
    case 'silent': {
      const multicast =
        problem.groups.length === 0
          ? 'the address is wrong'
          : `the network filters multicast (${problem.groups.join(', ')})`;
      const unicast =
        problem.groups.length === 0 ? '' : '; without multicast, use peers instead (docs/how-to/network.md)';
      return {
        code: 'peer.silent',
        text: `${self} receives no packets from ${listed(problem.peers)}: the daemon is not running there, a firewall blocks ${problem.ports}, or ${multicast}`,
        advice: `run systole status there; open ${problem.ports} on all nodes${unicast}. Do not override quorum while a missing node may be running (split brain)`,
      };
    }
    case 'sendFails':
      return {
        code: 'link.sendFails',
        ...(problem.error === 'EPERM'
          ? {
              text: `the firewall of ${self} blocks outgoing packets to ${problem.ports} on link ${problem.link}`,
              advice: `allow ${problem.ports} in both directions; to see the rules: nft list ruleset`,
            }
          : {
              text: `${self} cannot send on link ${problem.link}: ${problem.error}`,
              advice: 'check its interface, address and routes: ip address; ip route',
            }),
      };
    case 'addressMissing':
      return {
        code: 'link.addressMissing',
        text: `${self} cannot use link ${problem.link}: its IP address${problem.host === undefined ? '' : ` ${problem.host}`} is not on any connected interface`,
        advice:
          'compare with ip address. If DHCP or a network change has replaced the address, restore it and make it static; otherwise check the cable',
      };
    case 'multicastLost':
      return {
        code: 'link.multicast',
        text: `multicast from ${self} does not reach ${listed(problem.peers)} on link ${problem.link}: unicast is used instead, but a new node will not find the cluster`,
        advice:
          'enable an IGMP querier, allow multicast in the firewalls, or switch to unicast (docs/how-to/network.md)',
      };
    case 'mtu':
      return {
        code: 'link.mtu',
        text: `MTU mismatch: link ${problem.link} from ${self} to ${listed(problem.peers)} drops packets of ${problem.mtu} bytes, so the cluster sends at most ${problem.reducedMtu}`,
        advice:
          "set the same MTU on every interface and switch on the path, or lower the link's mtu; the path is tested again every 10 minutes. If it drops the smaller packets too, large changes hang until it is repaired",
      };
    default:
      return unreachable(problem);
  }
}
