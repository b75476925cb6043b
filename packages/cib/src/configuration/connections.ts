/**
 * The non-member nodes that a configuration defines: remote nodes (one per `ocf:pacemaker:remote` primitive), guest
 * nodes (the `remote-node` meta attribute of a virtual machine), and the containers of bundles that have a primitive.
 */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { AgentName, Bundle, Primitive } from '../model/resources.ts';
import { namedResources } from './named-resources.ts';
import { allPrimitives } from './primitives.ts';

export type ConnectionKind = 'remote' | 'guest' | 'bundle';

export interface ConnectedNode {
  readonly kind: ConnectionKind;
  /** The node's name or, for a bundle, the bundle's id, which represents all its containers. */
  readonly name: string;
  /** The resource that defines the node: the connection itself, the virtual machine or the bundle. */
  readonly resource: string;
}

/** Case-insensitive comparison. It runs for every history on every node, so the length is checked first. */
const equalsIgnoringCase = (text: string | undefined, word: string): boolean =>
  text?.length === word.length && text.toLowerCase() === word;

export const isRemoteAgent = (agent: Partial<AgentName>): boolean =>
  equalsIgnoringCase(agent.type, 'remote') &&
  equalsIgnoringCase(agent.class, 'ocf') &&
  equalsIgnoringCase(agent.provider, 'pacemaker');

export interface RemoteAddress {
  readonly server: string;
  readonly port: number;
}

/** The default port of `systole-remote`. */
export const remotePort = 5417;

/** The executor in a bundle replica has no network address; its host reaches it through a Unix socket. */
export const replicaAddress: RemoteAddress = { server: 'replica', port: 0 };

export const isReplicaAddress = ({ port }: RemoteAddress): boolean => port === replicaAddress.port;

/** The meta attribute that passes a replica's node name to the operations of its container and connection. */
export const replicaMeta = 'systole_replica';

/**
 * Maximum number of remote nodes, guest nodes and replicas together. Each adds a node to every decision and a
 * connection to a member.
 */
export const connectedNodesMax = 1000;

/**
 * The address of a remote node's executor, from the parameters of its connection. The host defaults to the node name.
 */
export function remoteAddress(node: string, parameters: Readonly<Record<string, string>>): RemoteAddress {
  const port = Number(parameters['port']);
  return {
    server: parameters['server'] ?? parameters['addr'] ?? node,
    port: Number.isInteger(port) && port > 0 && port < 65_536 ? port : remotePort,
  };
}

/** The literal values in attribute sets. Rules, templates and references are resolved only by the policy engine. */
const written = (sets: readonly AttributeSet[]): Readonly<Record<string, string>> =>
  Object.fromEntries(sets.flatMap(({ pairs }) => pairs.map(({ name = '', value = '' }) => [name, value])));

export const writtenParameters = ({ parameters }: Primitive): Readonly<Record<string, string>> => written(parameters);

/** The remote nodes whose address is configured literally, without a template, rule or reference. */
export const configuredRemotes = ({ resources }: Configuration): ReadonlyMap<string, RemoteAddress> =>
  new Map(
    allPrimitives(resources).flatMap((primitive) => {
      const { id, agent, template, parameters } = primitive;
      if (agent === undefined || !isRemoteAgent(agent) || template !== undefined) return [];
      if (parameters.some(({ rule, idRef }) => rule !== undefined || idRef !== undefined)) return [];
      return [[id, remoteAddress(id, writtenParameters(primitive))] as const];
    }),
  );

/** The address of the executor on the guest `node`, from the meta attributes of its virtual machine. */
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
  /** The resource that runs the replica's container. */
  readonly container: string;
}

/**
 * The replicas of a bundle that are nodes. The count is capped at one more than `connectedNodesMax`, enough to detect
 * an excess.
 */
export function replicaNames({ id, containerType, container, primitive }: Bundle): readonly ReplicaNames[] {
  if (primitive === undefined) return [];
  const { replicas, masters, 'promoted-max': promoted = masters } = container;
  const count = Math.max(1, Number.parseInt(replicas ?? promoted ?? '', 10) || 1);
  return Array.from({ length: Math.min(count, connectedNodesMax + 1) }, (_, number) => ({
    node: `${id}-${number}`,
    container: `${id}-${containerType}-${number}`,
  }));
}

/** Like `connectedNodes`, but lists each replica with its container instead of the bundle. */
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

/** The resources that a location constraint prefers on the named node. Rules are not evaluated. */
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
