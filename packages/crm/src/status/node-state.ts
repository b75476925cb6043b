/**
 * Node states in the status section, and their transitions. All functions are pure, and every member calls them with
 * the same arguments in the same order.
 *
 * | event | in the status | the policy engine sees |
 * |---|---|---|
 * | never seen | nothing | unclean (startup-fencing) |
 * | `joined` | member, expected member, the node's own history | online |
 * | `leftCleanly` | absent, expected down, history of what it left running | offline, clean |
 * | `lost` | absent, expected member, history kept | unclean: fence, then recover |
 * | `fenced` | absent, expected down, no history | offline, clean |
 *
 * `fenced` has no effect if the node has restarted and joined since. All three kinds of departure delete the node's
 * transient attributes. That matters most for `shutdown`, which would make a crash during shutdown look like a clean
 * departure.
 */
import {
  type Cib,
  clusterOption,
  incarnationKey,
  leasesKey,
  nodeFacts,
  type NodeState,
  parseBoolean,
  type ResourceHistory,
  transientAttributes,
  unconditionalValues,
  watchdogKey,
} from '@systole/cib';
import { sortedEntries } from '@systole/kernel';
import { mayRun } from './may-run.ts';

/** The named node's state, if the status has one. */
export const nodeState = (cib: Cib, name: string): NodeState | undefined =>
  cib.status.nodes.find((state) => (state.name ?? state.id) === name);

/** The node's id in the configuration, or its name if it is not configured. */
export const nodeId = (cib: Cib, name: string): string =>
  cib.configuration.nodes.find((node) => node.name === name)?.id ?? name;

/** Returns the CIB with one node's state edited, creating the state if necessary. The caller sets the version. */
export function editNodeState(cib: Cib, name: string, edit: (state: NodeState) => NodeState): Cib {
  const { nodes } = cib.status;
  const index = nodes.findIndex((state) => (state.name ?? state.id) === name);
  const before = nodes[index] ?? { id: nodeId(cib, name), name, transientAttributes: [], history: [] };
  const after = edit(before);
  if (after === nodes[index]) return cib;
  const edited = index < 0 ? [...nodes, after] : nodes.with(index, after);
  return { ...cib, status: { ...cib.status, nodes: edited } };
}

/** The incarnation that the state describes. Undefined for an imported state. */
export function knownIncarnation(state: NodeState | undefined): number | undefined {
  const text = state?.other?.[incarnationKey];
  return text === undefined ? undefined : Number(text);
}

/** Whether the status lists this incarnation of the node as a full member. */
export function isJoined(cib: Cib, name: string, incarnation: number): boolean {
  const state = nodeState(cib, name);
  return state?.join === 'member' && state.inCluster === 'true' && knownIncarnation(state) === incarnation;
}

/** Whether this is the node's last known incarnation. */
export const isKnownRun = (cib: Cib, name: string, incarnation: number): boolean =>
  knownIncarnation(nodeState(cib, name)) === incarnation;

/** Whether the node left the membership without being fenced or shutting down, and so may still be active. */
export const isLost = ({ inCluster, expected }: NodeState): boolean => inCluster === 'false' && expected === 'member';

/**
 * Whether the history has anything but shutdown locks. For a node that is down, this means that it left resources
 * running.
 */
export const hasHistory = ({ history }: NodeState): boolean =>
  history.some(({ operations, shutdownLock }) => shutdownLock === undefined || operations.length > 0);

/** The incarnation to put in a fencing request for the node; 0 if unknown. */
export const targetIncarnation = (cib: Cib, name: string): number => knownIncarnation(nodeState(cib, name)) ?? 0;

export interface Joining {
  readonly name: string;
  readonly incarnation: number;
  readonly history: readonly ResourceHistory[];
  readonly attributes: Readonly<Record<string, string>>;
  readonly watchdogMs?: number;
}

/**
 * Fencing invalidates the cluster's own attributes on a node (such as `#node-unfenced`), even if its daemon keeps
 * running.
 */
const kept = (
  { expected }: Pick<NodeState, 'expected'>,
  attributes: Joining['attributes'],
): ReadonlyMap<string, string> =>
  new Map(Object.entries(attributes).filter(([name]) => expected !== 'down' || !name.startsWith('#')));

export const joined = (cib: Cib, { name, incarnation, history, attributes, watchdogMs }: Joining): Cib =>
  editNodeState(cib, name, ({ id, ...before }) => ({
    id,
    name,
    inCluster: 'true',
    controller: 'online',
    join: 'member',
    expected: 'member',
    other: {
      [incarnationKey]: String(incarnation),
      ...(watchdogMs === undefined ? {} : { [watchdogKey]: String(watchdogMs) }),
    },
    transientAttributes: attributeSet(id, kept(before, attributes)),
    history,
  }));

const down =
  (expected: 'member' | 'down', isKept: (history: ResourceHistory) => boolean) =>
  (state: NodeState): NodeState => ({
    id: state.id,
    ...(state.name === undefined ? {} : { name: state.name }),
    inCluster: 'false',
    controller: 'offline',
    join: 'down',
    expected,
    ...(state.isRemote === true ? { isRemote: true } : {}),
    ...(state.inMaintenance === undefined ? {} : { inMaintenance: state.inMaintenance }),
    ...(state.other === undefined ? {} : { other: state.other }),
    transientAttributes: [],
    history: state.history.filter(isKept),
  });

/**
 * Resources in maintenance or unmanaged keep running after the daemon exits. Their history is kept, so that they are
 * not started elsewhere.
 */
export const leftCleanly = (cib: Cib, name: string): Cib => editNodeState(cib, name, down('down', mayRun));

/**
 * Marks a node as lost. If it was fenced while still in the membership, it is already down and stays clean: fencing it
 * again would hit it after its restart.
 */
export const lost = (cib: Cib, name: string): Cib =>
  editNodeState(cib, name, (state) =>
    state.expected === 'down' && state.inCluster === 'false' ? state : down('member', () => true)(keepingLeases(state)),
  );

function keepingLeases(state: NodeState): NodeState {
  const leases = transientAttributes(state).get(nodeFacts.leases.name);
  return leases === undefined ? state : { ...state, other: { ...state.other, [leasesKey]: leases } };
}

export const fenced = (cib: Cib, name: string): Cib =>
  editNodeState(cib, name, (state) => ({
    ...down('down', () => false)(state),
    ...(state.isRemote === true ? { wasFenced: '1' } : {}),
  }));

/**
 * The nodes that have just become certain to run nothing, because they were fenced or shut down gracefully without
 * resources. If fencing is disabled, lost nodes count too, since their resources are recovered anyway.
 */
export function nodesGoneDown(before: Cib, after: Cib): readonly string[] {
  if (before.status.nodes === after.status.nodes) return [];
  const isDown = (state: NodeState): boolean =>
    state.isRemote !== true &&
    state.inCluster === 'false' &&
    (state.expected === 'down' ? !hasHistory(state) : !clusterOption(after.configuration, 'fencing-enabled'));
  return after.status.nodes.flatMap((state, index) => {
    const earlier = before.status.nodes[index];
    if (state === earlier || !isDown(state) || (earlier?.id === state.id && isDown(earlier))) return [];
    return [state.name ?? state.id];
  });
}

/**
 * Whether a fencing applies to an earlier incarnation. A device may report success after its target has rebooted and
 * rejoined, and the member must not then be marked as down together with everything it has started since.
 */
export const isOutlived = (
  cib: Cib,
  { target, incarnation }: { readonly target: string; readonly incarnation?: number },
): boolean => incarnation !== undefined && incarnation !== targetIncarnation(cib, target);

/** Identifies one attribute of one node. */
export const attributeKey = (node: string, name: string): string => `${node} ${name}`;

export { transientAttributes };

export function isInMaintenance(cib: Cib, node: string): boolean {
  const settings = unconditionalValues(cib.configuration.nodes.find(({ name }) => name === node)?.attributes ?? []);
  const value = settings.get('maintenance') ?? transientAttributes(nodeState(cib, node)).get('maintenance');
  return parseBoolean(value ?? '') === true;
}

/** Sets transient attributes, deleting those that are null. An attribute keeps its position when its value changes. */
export const withAttributes = (cib: Cib, name: string, values: Readonly<Record<string, string | null>>): Cib => {
  const before = transientAttributes(nodeState(cib, name));
  const after = new Map(before);
  for (const [attribute, value] of sortedEntries(new Map(Object.entries(values)))) {
    if (value === null) after.delete(attribute);
    else after.set(attribute, value);
  }
  const isSame = after.size === before.size && [...after].every(([key, value]) => before.get(key) === value);
  if (isSame) return cib;
  return editNodeState(cib, name, (state) => ({ ...state, transientAttributes: attributeSet(state.id, after) }));
};

const attributeSet = (id: string, values: ReadonlyMap<string, string>): NodeState['transientAttributes'] =>
  values.size === 0
    ? []
    : [
        {
          id: `status-${id}`,
          pairs: [...values].map(([name, value]) => ({ id: `status-${id}-${name.replaceAll('#', '.')}`, name, value })),
        },
      ];
