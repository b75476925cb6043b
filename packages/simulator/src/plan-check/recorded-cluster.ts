/**
 * The plan checker's own reading of a CIB. It is deliberately simple and uses nothing from the policy engine, so that a
 * mistake in the engine is not repeated here. It does not evaluate rules.
 */
import {
  type Cib,
  connectionsFact,
  factOf,
  isRemoteAgent,
  membersOf,
  mustRunOnce,
  type NodeState,
  type OperationRecord,
  parseBoolean,
  type Primitive,
  recoveryClass,
  references,
  replicaNames,
  type Resource,
  resourceIdOf,
  unconditionalValues,
} from '@systole/cib';

/** A copy that has `failed` may or may not be running. One that has `crashed` was active until its monitor found it stopped. */
export type CopyState = 'unknown' | 'stopped' | 'crashed' | 'failed' | 'starting' | 'started' | 'promoted';

export interface RecordedNode {
  readonly name: string;
  readonly kind: 'member' | 'remote' | 'guest' | 'replica';
  /** The resource in which a guest or replica runs. */
  readonly machine: string | undefined;
  /** For members: whether the controller is running, and whether the node has disappeared unexpectedly. */
  readonly isUp: boolean;
  readonly isLost: boolean;
  readonly attributes: ReadonlyMap<string, string>;
  /** By the name in the history. */
  readonly copies: ReadonlyMap<string, CopyState>;
}

export interface Service {
  readonly primitive: Primitive;
  readonly top: Resource;
  /** Includes inherited values and defaults. */
  readonly meta: ReadonlyMap<string, string>;
  /** Fence devices, connections and resources with `allow-duplicates` do no harm if they run twice. */
  readonly isExclusive: boolean;
  /** The instances have numbers in their names, as those of a globally unique clone do. */
  readonly isNumbered: boolean;
}

export interface RecordedCluster {
  readonly nodes: ReadonlyMap<string, RecordedNode>;
  readonly services: ReadonlyMap<string, Service>;
  /** All configured resources by id, at any depth. */
  readonly resources: ReadonlyMap<string, Resource>;
}

export const stateOn = (node: RecordedNode, resource: string): CopyState => node.copies.get(resource) ?? 'unknown';

export const mayBeActive = (state: CopyState): boolean => !['unknown', 'stopped', 'crashed'].includes(state);

/** Flags in the status section are booleans, words or timestamps. */
export const isSet = (text = ''): boolean => parseBoolean(text) ?? (text === 'online' || Number(text) > 0);

export function readCluster(cib: Cib): RecordedCluster {
  const { configuration } = cib;
  const known = references(configuration);
  const services = new Map<string, Service>();
  const resources = new Map(configuration.resources.map((resource) => [resource.id, resource]));
  const numbered = new Set(
    cib.status.nodes.flatMap(({ history }) =>
      history.filter(({ id }) => id.includes(':')).map(({ id }) => resourceIdOf(id)),
    ),
  );
  const visit = (resource: Resource, top: Resource, inherited: ReadonlyMap<string, string>): void => {
    resources.set(resource.id, resource);
    const template = resource.kind === 'primitive' ? resources.get(resource.template ?? '') : undefined;
    const meta = new Map([...inherited, ...unconditionalValues([...(template?.meta ?? []), ...resource.meta], known)]);
    for (const member of membersOf(resource)) visit(member, top, meta);
    if (resource.kind !== 'primitive') return;
    const agent = template?.kind === 'template' ? template.agent : resource.agent;
    const isHarmless =
      agent?.class === 'stonith' ||
      isRemoteAgent(agent ?? {}) ||
      !mustRunOnce(recoveryClass(configuration, resource.id));
    const isNumbered =
      numbered.has(resource.id) || isSet(meta.get('globally-unique')) || Number(meta.get('clone-node-max')) > 1;
    services.set(resource.id, { primitive: resource, top, meta, isExclusive: !isHarmless, isNumbered });
  };
  const defaults = unconditionalValues(configuration.resourceDefaults, known);
  for (const top of configuration.resources) visit(top, top, defaults);
  return { nodes: readNodes(cib, services), services, resources };
}

function readNodes({ configuration, status }: Cib, services: RecordedCluster['services']): RecordedCluster['nodes'] {
  const nodes = new Map<string, RecordedNode>();
  const add = (name: string, kind: RecordedNode['kind'], machine?: string): void => {
    const configured = configuration.nodes.find((node) => node.name === name);
    const state = status.nodes.find((node) => node.name === name || node.id === configured?.id);
    const attributes = new Map([
      ...unconditionalValues(configured?.attributes ?? []),
      ...unconditionalValues(state?.transientAttributes ?? []),
    ]);
    const isLeaving = isSet(attributes.get('shutdown'));
    const isUp = isSet(state?.controller) && (isSet(state?.inCluster) || isLeaving);
    const isLost = kind === 'member' && !isUp && !isLeaving && state?.expected === 'member';
    nodes.set(name, { name, kind, machine, isUp, isLost, attributes, copies: readCopies(state) });
  };
  const connects = (kind: string): boolean => factOf(configuration, connectionsFact)?.includes(kind) ?? true;
  for (const { name, type = 'member' } of configuration.nodes) if (type === 'member') add(name, 'member');
  for (const [id, { primitive, top, meta }] of services) {
    const guest = meta.get('remote-node') ?? '';
    if (guest !== '' && connects('guest')) add(guest, 'guest', id);
    if (isRemoteAgent(primitive.agent ?? {}) && connects('remote'))
      add(id, meta.has('container') ? 'guest' : 'remote', meta.get('container'));
    if (top.kind === 'bundle' && connects('bundle'))
      for (const { node, container } of replicaNames(top)) add(node, 'replica', container);
  }
  return nodes;
}

const isPending = ({ status }: OperationRecord): boolean => status === -1;

const sequenceOf = (record: OperationRecord): number => (record.callId < 0 ? Number.MAX_SAFE_INTEGER : record.callId);

const readCopies = (state: NodeState | undefined): RecordedNode['copies'] =>
  new Map(
    state?.history.map(({ id, operations }) => [
      id,
      operations.toSorted((a, b) => sequenceOf(a) - sequenceOf(b)).reduce(stateAfter, 'unknown'),
    ]),
  );

const afterSuccess: Readonly<Record<string, CopyState>> = {
  start: 'started',
  stop: 'stopped',
  promote: 'promoted',
  demote: 'started',
  migrate_to: 'stopped',
  migrate_from: 'started',
};

const whilePending: Readonly<Record<string, CopyState>> = { start: 'starting', promote: 'promoted' };

/** By OCF exit code. A probe also shows that a resource is stopped if it is not installed or has invalid parameters. */
const afterMonitor: Readonly<Record<number, CopyState>> = { 0: 'started', 7: 'stopped', 8: 'promoted' };
const afterProbe: typeof afterMonitor = { ...afterMonitor, 2: 'stopped', 5: 'stopped' };

const CANCELLED = 1;

function stateAfter(before: CopyState, record: OperationRecord): CopyState {
  const { operation, intervalMs, exitCode, status } = record;
  if (status === CANCELLED) return before;
  if (isPending(record)) return whilePending[operation] ?? before;
  if (intervalMs > 0 && afterMonitor[exitCode] === 'stopped' && before !== 'unknown' && before !== 'stopped')
    return 'crashed';
  if (operation === 'monitor') return (intervalMs === 0 ? afterProbe : afterMonitor)[exitCode] ?? 'failed';
  const after = afterSuccess[operation];
  if (after === undefined) return before;
  return exitCode === 0 ? after : 'failed';
}
