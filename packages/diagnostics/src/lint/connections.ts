/** Nodes that are no members: what the cluster is told not to do for them, and addresses that lead nowhere. */
import {
  allPrimitives,
  type Configuration,
  type ConnectedNode,
  connectedNodes,
  connectsRemoteNodes,
  hasGuestNodes,
  isRemoteAgent,
  remoteAddress,
  runsBundles,
  writtenParameters,
} from '@systole/cib';
import { bundleFindings } from './bundles.ts';
import type { Finding } from './finding.ts';
import { guestFindings } from './guests.ts';

export const connections = (configuration: Configuration): readonly Finding[] => {
  const reaches = connectsRemoteNodes(configuration);
  const reachesGuests = hasGuestNodes(configuration);
  return connectedNodes(configuration).flatMap((node): readonly Finding[] => {
    if (reaches && node.kind === 'remote') return addresses(configuration, node.name);
    if (reachesGuests && node.kind === 'guest') return guestFindings(configuration, node, foreignPort);
    if (node.kind === 'bundle' && runsBundles(configuration)) return bundleFindings(configuration, node.name);
    return [{ level: 'warning', id: node.resource, ...findingOf(node) }];
  });
};

/** Where Pacemaker's own executor listens. */
const foreignPort = 3121;

function addresses(configuration: Configuration, name: string): readonly Finding[] {
  const { resources, nodes } = configuration;
  const remotes = allPrimitives(resources).filter(({ agent }) => agent !== undefined && isRemoteAgent(agent));
  const own = remotes.find(({ id }) => id === name);
  const { server, port } = remoteAddress(name, own === undefined ? {} : writtenParameters(own));
  const twin = remotes.find((other) => {
    const its = remoteAddress(other.id, writtenParameters(other));
    return other.id > name && its.server === server && its.port === port;
  });
  return [
    ...(port === foreignPort
      ? [
          {
            level: 'warning' as const,
            id: name,
            text: `${name}: on port ${foreignPort} pacemaker-remoted listens, which does not understand this cluster`,
            advice: `run systole-remote on ${name}, and leave the port out: systole resource param ${name} delete port`,
          },
        ]
      : []),
    ...(twin === undefined
      ? []
      : [
          {
            level: 'error' as const,
            id: name,
            text: `${name} and ${twin.id} have the same address: one machine would be two nodes`,
            advice: 'give each the server of its own machine',
          },
        ]),
    ...(nodes.some((node) => node.name === name && (node.type ?? 'member') === 'member')
      ? [
          {
            level: 'error' as const,
            id: name,
            text: `${name} is a member of the cluster, and cannot be a remote node as well`,
            advice: 'call the connection as the other machine is called',
          },
        ]
      : []),
  ];
}

function findingOf({ kind, name, resource }: ConnectedNode): Pick<Finding, 'text' | 'advice'> {
  switch (kind) {
    case 'remote':
      return {
        text: `${name}: the option systole-remote-nodes forbids remote nodes. The cluster will not connect to ${name}, and neither start, watch nor fence anything there`,
        advice: 'allow them: configure property systole-remote-nodes=true',
      };
    case 'guest':
      return {
        text: `${name}: this cluster does not connect to guest nodes. It runs ${resource} as any resource, and neither starts nor watches anything inside`,
        advice: `let ${resource} start its services itself when it boots; or run systole-remote there, then: configure property systole-guest-nodes=true (docs/how-to/remote-nodes.md)`,
      };
    case 'bundle':
      return {
        text: `${name}: the option systole-bundles forbids bundles with a primitive inside. The cluster will not start ${name}`,
        advice: 'allow them: configure property systole-bundles=true',
      };
  }
}
