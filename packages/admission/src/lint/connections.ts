/**
 * Finds problems with remote nodes, guest nodes and bundle replicas: disabled support, and addresses that cannot work.
 */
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
import { error, warning } from './violation.ts';

export const connections = (configuration: Configuration): readonly Finding[] => {
  const reaches = connectsRemoteNodes(configuration);
  const reachesGuests = hasGuestNodes(configuration);
  return connectedNodes(configuration).flatMap((node): readonly Finding[] => {
    if (reaches && node.kind === 'remote') return addresses(configuration, node.name);
    if (reachesGuests && node.kind === 'guest') return guestFindings(configuration, node, foreignPort);
    if (node.kind === 'bundle' && runsBundles(configuration)) return bundleFindings(configuration, node.name);
    return [{ code: 'remote.disabled', fields: [node.name], level: 'warning', id: node.resource, ...findingOf(node) }];
  });
};

/** The port of Pacemaker's `pacemaker-remoted`. */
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
          warning(
            ['remote.foreignPort', name],
            `${name}: port ${foreignPort} belongs to pacemaker-remoted, which is not compatible with Systole`,
            `run systole-remote on ${name} and remove the port: systole resource param ${name} delete port`,
          ),
        ]
      : []),
    ...(twin === undefined
      ? []
      : [
          error(
            ['remote.sameAddress', name, twin.id],
            `${name} and ${twin.id} have the same address, so one machine would act as two nodes`,
            'set a different server parameter for each',
          ),
        ]),
    ...(nodes.some((node) => node.name === name && (node.type ?? 'member') === 'member')
      ? [
          error(
            ['remote.isMember', name],
            `${name} is a cluster member and cannot also be a remote node`,
            'name the connection resource after the remote machine',
          ),
        ]
      : []),
  ];
}

function findingOf({ kind, name, resource }: ConnectedNode): Pick<Finding, 'text' | 'advice'> {
  switch (kind) {
    case 'remote':
      return {
        text: `${name}: remote nodes are disabled by the property systole-remote-nodes. The cluster will not connect to ${name}, and will not start, monitor or fence anything there`,
        advice: 'enable them: configure property systole-remote-nodes=true',
      };
    case 'guest':
      return {
        text: `${name}: guest nodes are not enabled. The cluster runs ${resource} as an ordinary resource and does not start or monitor anything inside it`,
        advice: `have ${resource} start its own services at boot, or run systole-remote in it and then: configure property systole-guest-nodes=true (docs/how-to/remote-nodes.md)`,
      };
    case 'bundle':
      return {
        text: `${name}: bundles that contain a primitive are disabled by the property systole-bundles. The cluster will not start ${name}`,
        advice: 'enable them: configure property systole-bundles=true',
      };
  }
}
