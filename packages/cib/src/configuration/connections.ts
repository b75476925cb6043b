/**
 * Nodes that are no members of the cluster, as the configuration names them: remote nodes (each `ocf:pacemaker:remote`
 * primitive is one), guest nodes (the meta attribute `remote-node` of a virtual machine), and containers of bundles that
 * have a primitive inside.
 */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { AgentName, Bundle, Primitive } from '../model/resources.ts';
import { namedResources } from './named-resources.ts';
import { allPrimitives } from './primitives.ts';

export type ConnectionKind = 'remote' | 'guest' | 'bundle';

export interface ConnectedNode {
  readonly kind: ConnectionKind;
  /** The node's name; a bundle's, for all of its containers. */
  readonly name: string;
  /** What the connection belongs to: itself, the virtual machine, the bundle. */
  readonly resource: string;
}

/** In any case. Asked of every history of every node, of which few have even the length. */
const spells = (text: string | undefined, word: string): boolean =>
  text?.length === word.length && text.toLowerCase() === word;

export const isRemoteAgent = (agent: Partial<AgentName>): boolean =>
  spells(agent.type, 'remote') && spells(agent.class, 'ocf') && spells(agent.provider, 'pacemaker');

export interface RemoteAddress {
  readonly server: string;
  readonly port: number;
}

/** Where `systole-remote` listens unless its file says otherwise. */
export const remotePort = 5417;

/** The executor in a replica of a bundle has no address in the network: its host reaches it by a Unix socket. */
export const replicaAddress: RemoteAddress = { server: 'replica', port: 0 };

export const isReplicaAddress = ({ port }: RemoteAddress): boolean => port === replicaAddress.port;

/** The meta attribute by which operations of a replica's container and connection name its node. */
export const replicaMeta = 'systole_replica';

/** Remote nodes, guest nodes and replicas together: each is a node in every decision, and a link of some member. */
export const connectedNodesMax = 1000;

/** Where a remote node's executor listens, by the parameters of its connection, which is called as the node is. */
export function remoteAddress(node: string, parameters: Readonly<Record<string, string>>): RemoteAddress {
  const port = Number(parameters['port']);
  return {
    server: parameters['server'] ?? parameters['addr'] ?? node,
    port: Number.isInteger(port) && port > 0 && port < 65_536 ? port : remotePort,
  };
}

/** What sets say outright; rules, templates and references are resolved by a plan alone. */
const written = (sets: readonly AttributeSet[]): Readonly<Record<string, string>> =>
  Object.fromEntries(sets.flatMap(({ pairs }) => pairs.map(({ name = '', value = '' }) => [name, value])));

export const writtenParameters = ({ parameters }: Primitive): Readonly<Record<string, string>> => written(parameters);

/** Remote nodes whose address the configuration says outright: without a template or a rule, which only a plan resolves. */
export const configuredRemotes = ({ resources }: Configuration): ReadonlyMap<string, RemoteAddress> =>
  new Map(
    allPrimitives(resources).flatMap((primitive) => {
      const { id, agent, template, parameters } = primitive;
      if (agent === undefined || !isRemoteAgent(agent) || template !== undefined) return [];
      if (parameters.some(({ rule, idRef }) => rule !== undefined || idRef !== undefined)) return [];
      return [[id, remoteAddress(id, writtenParameters(primitive))] as const];
    }),
  );

/** Where a guest node's executor listens, by the meta attributes of its machine; `node` is its name. */
export function guestAddress(node: string, { meta }: Primitive): RemoteAddress {
  const { 'remote-addr': server, 'remote-port': port = '' } = written(meta);
  return remoteAddress(node, { port, ...(server === undefined ? {} : { server }) });
}

export function connectedNodes({ resources }: Configuration): readonly ConnectedNode[] {
  const bundles = resources.flatMap((resource): readonly ConnectedNode[] =>
    resource.kind === 'bundle' && resource.primitive !== undefined
      ? [{ kind: 'bundle', name: resource.id, resource: resource.id }]
      : [],
  );
  return [...allPrimitives(resources).flatMap(connectedBy), ...bundles];
}

export interface ReplicaNames {
  readonly node: string;
  /** The resource that runs its container. */
  readonly container: string;
}

/** The replicas of a bundle that are nodes; of too many, one more than a cluster may have. */
export function replicaNames({ id, containerType, container, primitive }: Bundle): readonly ReplicaNames[] {
  if (primitive === undefined) return [];
  const { replicas, masters, 'promoted-max': promoted = masters } = container;
  const count = Math.max(1, Number.parseInt(replicas ?? promoted ?? '', 10) || 1);
  return Array.from({ length: Math.min(count, connectedNodesMax + 1) }, (_, number) => ({
    node: `${id}-${number}`,
    container: `${id}-${containerType}-${number}`,
  }));
}

/** As `connectedNodes`, with each replica and its container in the place of a bundle. */
export const nodesOutside = ({ resources }: Configuration): readonly ConnectedNode[] => [
  ...allPrimitives(resources).flatMap(connectedBy),
  ...resources
    .flatMap((resource) => (resource.kind === 'bundle' ? replicaNames(resource) : []))
    .map(({ node, container }) => ({ kind: 'bundle' as const, name: node, resource: container })),
];

function connectedBy({ id, agent, meta }: Primitive): readonly ConnectedNode[] {
  if (agent !== undefined && isRemoteAgent(agent)) return [{ kind: 'remote', name: id, resource: id }];
  const guest = meta.flatMap(({ pairs }) => pairs).findLast(({ name }) => name === 'remote-node')?.value;
  return guest === undefined || guest === '' ? [] : [{ kind: 'guest', name: guest, resource: id }];
}

/** Resources that a constraint wants on the node, by its name; whether a rule holds now does not count. */
export function resourcesPreferring({ constraints, tags }: Configuration, node: string): readonly string[] {
  const isNode = (name: string | undefined): boolean => name?.toLowerCase() === node.toLowerCase();
  const wanted = constraints.flatMap((constraint): readonly string[] => {
    if (constraint.kind !== 'location') return [];
    const byName = isNode(constraint.node) && (constraint.score ?? 0) > 0;
    const byRule = constraint.rules.some(
      ({ score = 0, expressions }) =>
        score > 0 &&
        expressions.some(
          (one) =>
            one.type === 'attribute' && one.attribute === '#uname' && one.operation === 'eq' && isNode(one.value),
        ),
    );
    if (!byName && !byRule) return [];
    return constraint.pattern === undefined ? namedResources(constraint) : [constraint.pattern];
  });
  return [...new Set(wanted.flatMap((id) => tags.find((tag) => tag.id === id)?.members ?? [id]))];
}
