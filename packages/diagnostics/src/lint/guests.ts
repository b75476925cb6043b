/** Guest nodes that cannot be what they are meant to be. */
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

export function guestFindings(
  configuration: Configuration,
  { name, resource }: ConnectedNode,
  foreignPort: number,
): readonly Finding[] {
  const { resources, nodes } = configuration;
  const primitives = allPrimitives(resources);
  const guests = connectedNodes(configuration).filter(({ kind }) => kind === 'guest');
  const machine = primitives.find(({ id }) => id === resource);
  const error = (text: string, advice: string): Finding => ({ level: 'error', id: resource, text, advice });
  const findings: Finding[] = [];
  if (nodes.some((node) => node.name === name && (node.type ?? 'member') === 'member'))
    findings.push(error(`${name} is a member of the cluster, and cannot be a guest node as well`, otherName(resource)));
  if (primitives.some(({ id }) => id === name))
    findings.push(error(`${name} is a resource, and cannot be a guest node as well`, otherName(resource)));
  const twin = guests.find((other) => other.name === name && other.resource > resource);
  if (twin !== undefined)
    findings.push(
      error(`${resource} and ${twin.resource} both call their guest node ${name}`, otherName(twin.resource)),
    );
  if (resources.some((one) => one.kind === 'clone' && allPrimitives([one]).some(({ id }) => id === resource)))
    findings.push(
      error(
        `${resource} is in a clone: its instances would all be ${name}, and none of them is`,
        'configure a resource for each machine',
      ),
    );
  if (machine !== undefined && guestAddress(name, machine).port === foreignPort)
    findings.push({
      level: 'warning',
      id: resource,
      text: `${name}: on port ${foreignPort} pacemaker-remoted listens, which does not understand this cluster`,
      advice: `run systole-remote in ${resource}, and leave the port out: systole resource meta ${resource} delete remote-port`,
    });
  for (const id of resourcesPreferring(configuration, name)) {
    const wanted = primitives.find((one) => one.id === id);
    if (wanted === undefined) continue;
    const isMachine = guests.some((one) => one.resource === id);
    const what = isMachine
      ? 'another guest node'
      : runsOnMembers(wanted.agent)
        ? 'what only members can run'
        : undefined;
    if (what !== undefined)
      findings.push(
        error(
          `${id} is to run on ${name}, but a guest node cannot run ${what}`,
          'let it prefer a member of the cluster',
        ),
      );
  }
  return findings;
}

const otherName = (resource: string): string =>
  `give it a name of its own: systole resource meta ${resource} set remote-node NAME`;

/** Fence devices, and connections to remote nodes. */
export const runsOnMembers = (agent: Parameters<typeof isRemoteAgent>[0] | undefined): boolean =>
  agent !== undefined && (agent.class === 'stonith' || isRemoteAgent(agent));
