/**
 * What agents on a remote or guest node may write: the node's own attributes, cleanups on that node, and the few values
 * that the agents of replicated databases need to coordinate with their peers. Anything more would give root on that
 * node root on every member, because the configuration decides which programs run there.
 */
import {
  applyChange,
  type AttributeSet,
  type Change,
  type Cib,
  type ConfiguredNode,
  resourceIdOf,
  touchesCopies,
} from '@systole/cib';
import { mayRun, nodeState } from '@systole/crm';
import { type ClusterState, type Instance, topOf } from '@systole/pe';
import type { NodeRequest } from '@systole/node';

export interface OutsideWriter {
  /** The remote or guest node. */
  readonly node: string;
  readonly cib: Cib;
  /** Called only when the attributes of another node are written. */
  readonly clusterState: () => ClusterState;
}

/** The suffix of the cluster option in which the Redis, MySQL and MariaDB agents record the current primary. */
const replicationNote = '_REPL_INFO';

/** The reason for refusing the request; undefined if it is allowed. */
export function refusalFromOutside(request: NodeRequest, writer: OutsideWriter): string | undefined {
  if (request.type === 'setAttributes') return attributeRefusal(writer, request.node, Object.keys(request.values));
  if (request.type === 'cleanUp') return request.node === writer.node ? undefined : 'may clean up only on itself';
  const otherwise = 'may change only its own attributes';
  if (request.type !== 'change') return otherwise;
  const applied = applyChange(writer.cib, request.change);
  if (!applied.ok) return undefined; // the caller receives the conflict and retries
  if (touchesCopies(request.change))
    return request.change.edits.every(({ path }) => isOwnRecord(writer, path))
      ? undefined
      : 'may change only the records of the databases that it runs';
  const isInScope = request.change.edits.every(
    ({ path: [part, section] }) => part === 'configuration' && (section === 'options' || section === 'nodes'),
  );
  if (!isInScope || optionsProper(applied.value) !== optionsProper(writer.cib)) return otherwise;
  const [before, after] = [writer.cib.configuration.nodes, applied.value.configuration.nodes];
  if (before.some(({ id }) => !after.some((node) => node.id === id))) return otherwise;
  for (const node of after) {
    const old = before.find(({ id }) => id === node.id) ?? newRemote(node.name);
    if (node === old) continue;
    if (identity(node) !== identity(old)) return otherwise;
    const refused = attributeRefusal(writer, node.name, changedNames(old, node));
    if (refused !== undefined) return refused;
  }
  return undefined;
}

function isOwnRecord(
  { cib, node }: OutsideWriter,
  [part, section, resource]: Change['edits'][number]['path'],
): boolean {
  const histories = nodeState(cib, node)?.history ?? [];
  const isRunning = histories.some((history) => resourceIdOf(history.id) === resource && mayRun(history));
  return part === 'status' && section === 'copies' && isRunning;
}

const newRemote = (name: string): ConfiguredNode => ({
  id: name,
  name,
  type: 'remote',
  attributes: [],
  utilization: [],
});

const identity = ({ attributes: _attributes, utilization: _utilization, ...rest }: ConfiguredNode): string =>
  JSON.stringify(Object.entries(rest).toSorted(([a], [b]) => (a < b ? -1 : 1)));

/**
 * A reference to another set or pair could stand for any attribute, so it is reported as `#`, which is never allowed.
 */
function changedNames(before: ConfiguredNode, after: ConfiguredNode): readonly string[] {
  const entries = (kind: string, sets: readonly AttributeSet[]): readonly (readonly [string, string])[] =>
    sets.flatMap(({ pairs, ...set }, index) =>
      (set.idRef === undefined ? pairs : [{}]).map(
        (pair: AttributeSet['pairs'][number]) => [JSON.stringify([kind, index, set, pair]), pair.name ?? '#'] as const,
      ),
    );
  const [old, now] = [before, after].map(
    (node) => new Map([...entries('attribute', node.attributes), ...entries('utilization', node.utilization)]),
  ) as [Map<string, string>, Map<string, string>];
  return [...old, ...now].filter(([key]) => !old.has(key) || !now.has(key)).map(([, name]) => name);
}

/** Attributes that make the cluster fence or evacuate a node, or that record failures on it. */
const controlsNode = (name: string): boolean =>
  /^(?:terminate$|standby$|maintenance$|shutdown$|resource-discovery-enabled$|fail-count-|last-failure-|#)/i.test(name);

function attributeRefusal(writer: OutsideWriter, target: string, names: readonly string[]): string | undefined {
  const isAllowed = (name: string): boolean =>
    target === writer.node
      ? !name.startsWith('#') || name.startsWith('#health')
      : !controlsNode(name) && isShared(writer, target, name);
  const refused = names.find((name) => !isAllowed(name));
  return refused === undefined ? undefined : `may not write the attribute ${refused} of ${target}`;
}

type Node = ClusterState['nodes'][number];

/**
 * A resource with `container-attribute-target=host` stores its attributes on the host of its guest node. An instance of
 * a promotable clone may also set attributes named after the resource, such as the promotion score, for its peers
 * (Galera, PostgreSQL).
 */
function isShared(writer: OutsideWriter, target: string, name: string): boolean {
  const state = writer.clusterState();
  const own = state.nodeByName.get(writer.node);
  if (own === undefined) return false;
  const homeOf = (instance: Instance, node: Node): string | undefined =>
    instance.meta.get('container-attribute-target')?.toLowerCase() === 'host'
      ? (node.connection?.launcher?.activeNodes[0] ?? node).name
      : node.name;
  // Agents write attributes while they are probed and started, so an instance need not be active yet.
  const mayRunOn = (instance: Instance, node: Node): boolean =>
    instance.kind === 'primitive' && instance.histories.some((history) => history.node === node);
  const replica = own.connection?.parent;
  const local = state.instances.filter(
    (instance) =>
      instance.kind === 'primitive' &&
      (mayRunOn(instance, own) || (replica !== undefined && topOf(instance, true) === replica)),
  );
  return local.some((instance) => {
    if (homeOf(instance, own) === target) return true;
    if (!topOf(instance, false).isPromotable || !name.includes(instance.configId)) return false;
    const peers = state.instancesByConfigId.get(instance.configId) ?? [];
    const runsHere = peers.some(({ activeNodes }) => activeNodes.includes(own));
    const isPeer = (node: Node): boolean =>
      homeOf(instance, node) === target && peers.some((one) => mayRunOn(one, node));
    return (runsHere || replica !== undefined) && state.nodes.some(isPeer);
  });
}

/** The cluster options without the replication options, as comparable text. */
const optionsProper = ({ configuration }: Cib): string =>
  JSON.stringify(
    configuration.options
      .map((set) => ({
        ...set,
        pairs: set.pairs.filter(({ name = '', idRef }) => idRef !== undefined || !name.endsWith(replicationNote)),
      }))
      .filter(({ pairs, idRef }) => pairs.length > 0 || idRef !== undefined),
  );
