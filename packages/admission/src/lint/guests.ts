/** Finds problems with guest node definitions. */
import {
  allPrimitives,
  type Configuration,
  type ConnectedNode,
  connectedNodes,
  guestAddress,
  isRemoteAgent,
  resourcesPreferring,
} from '@systole/cib';
import type { Finding } from './finding.ts';
import { error, warning } from './violation.ts';

export function guestFindings(
  configuration: Configuration,
  { name, resource }: ConnectedNode,
  foreignPort: number,
): readonly Finding[] {
  const { resources, nodes } = configuration;
  const primitives = allPrimitives(resources);
  const guests = connectedNodes(configuration).filter(({ kind }) => kind === 'guest');
  const machine = primitives.find(({ id }) => id === resource);
  const findings: Finding[] = [];
  if (nodes.some((node) => node.name === name && (node.type ?? 'member') === 'member'))
    findings.push(
      error(
        ['guest.isMember', resource, name],
        `${name} is a cluster member and cannot also be a guest node`,
        otherName(resource),
      ),
    );
  if (primitives.some(({ id }) => id === name))
    findings.push(
      error(
        ['guest.isResource', resource, name],
        `${name} is a resource and cannot also be a guest node`,
        otherName(resource),
      ),
    );
  const twin = guests.find((other) => other.name === name && other.resource > resource);
  if (twin !== undefined)
    findings.push(
      error(
        ['guest.sameName', resource, twin.resource],
        `${resource} and ${twin.resource} both define a guest node named ${name}`,
        otherName(twin.resource),
      ),
    );
  if (resources.some((one) => one.kind === 'clone' && allPrimitives([one]).some(({ id }) => id === resource)))
    findings.push(
      error(
        ['guest.cloned', resource],
        `${resource} is in a clone, so its instances cannot act as the guest node ${name}`,
        'define a separate resource for each virtual machine',
      ),
    );
  if (machine !== undefined && guestAddress(name, machine).port === foreignPort)
    findings.push(
      warning(
        ['guest.foreignPort', resource],
        `${name}: port ${foreignPort} belongs to pacemaker-remoted, which is not compatible with Systole`,
        `run systole-remote in ${resource} and remove the port: systole resource meta ${resource} delete remote-port`,
      ),
    );
  for (const id of resourcesPreferring(configuration, name)) {
    const wanted = primitives.find((one) => one.id === id);
    if (wanted === undefined) continue;
    const isMachine = guests.some((one) => one.resource === id);
    const what = isMachine
      ? 'another guest node'
      : runsOnMembers(wanted.agent)
        ? 'fence devices or remote node connections'
        : undefined;
    if (what !== undefined)
      findings.push(
        error(
          ['guest.cannotRun', resource, id],
          `${id} prefers ${name}, but a guest node cannot run ${what}`,
          'prefer a cluster member instead',
        ),
      );
  }
  return findings;
}

const otherName = (resource: string): string =>
  `choose a unique name: systole resource meta ${resource} set remote-node NAME`;

/** Whether the agent is a fence device or a remote node connection, which only cluster members can run. */
export const runsOnMembers = (agent: Parameters<typeof isRemoteAgent>[0] | undefined): boolean =>
  agent !== undefined && (agent.class === 'stonith' || isRemoteAgent(agent));
