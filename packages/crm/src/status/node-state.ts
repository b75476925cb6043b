/**
 * What the status says of a node, and how it changes. All functions are pure and every member calls them with the same
 * arguments in the same order.
 *
 * | event | in the status | the policy engine sees |
 * |---|---|---|
 * | never seen | nothing | unclean (startup-fencing) |
 * | `joined` | member, expected member, its own history | online |
 * | `leftCleanly` | gone, expected down, history of what it left running | offline, clean |
 * | `lost` | gone, expected member, history kept | unclean: fence, then recover what ran there |
 * | `fenced` | gone, expected down, no history; no change if the node has been started again since and has joined | offline, clean |
 *
 * Attributes that last until the node leaves go with it in all three cases: above all `shutdown`, which would make a
 * crash during a shutdown look like a clean end.
 */
import { type Cib, clusterOption, type NodeState, type ResourceHistory } from '@systole/cib';
import { sortedEntries } from '@systole/kernel';
import { mayRun } from './may-run.ts';

/** The state of the node of this name, if the status has one. */
export const nodeState = (cib: Cib, name: string): NodeState | undefined =>
  cib.status.nodes.find((state) => (state.name ?? state.id) === name);

/** The id that the configuration gives the node; its name, where it is not configured. */
export const nodeId = (cib: Cib, name: string): string =>
  cib.configuration.nodes.find((node) => node.name === name)?.id ?? name;

/** The CIB with one node's state edited; it is made if there was none. The caller sets the version. */
export function editNodeState(cib: Cib, name: string, edit: (state: NodeState) => NodeState): Cib {
  const { nodes } = cib.status;
  const index = nodes.findIndex((state) => (state.name ?? state.id) === name);
  const before = nodes[index] ?? { id: nodeId(cib, name), name, transientAttributes: [], history: [] };
  const after = edit(before);
  if (after === nodes[index]) return cib;
  const edited = index < 0 ? [...nodes, after] : nodes.with(index, after);
  return { ...cib, status: { ...cib.status, nodes: edited } };
}

const incarnationKey = 'systole-incarnation';
const watchdogKey = 'systole-watchdog-ms';

/** The incarnation of the node that the state is about; undefined for a state that was imported. */
function knownIncarnation(state: NodeState | undefined): number | undefined {
  const text = state?.other?.[incarnationKey];
  return text === undefined ? undefined : Number(text);
}

/** True if the status counts this incarnation of the node as a full member. */
export function isJoined(cib: Cib, name: string, incarnation: number): boolean {
  const state = nodeState(cib, name);
  return state?.join === 'member' && state.inCluster === 'true' && knownIncarnation(state) === incarnation;
}

/** The incarnation is the one that was known last. */
export const isKnownRun = (cib: Cib, name: string, incarnation: number): boolean =>
  knownIncarnation(nodeState(cib, name)) === incarnation;

/** How soon the node's watchdog resets it without its daemon, as it has told; 0: it has none. */
export function toldWatchdogMs({ other }: NodeState): number | undefined {
  const text = other?.[watchdogKey];
  return text === undefined ? undefined : Number(text);
}

/** It left the membership, and was neither fenced nor shut down: it may still act. */
export const isLost = ({ inCluster, expected }: NodeState): boolean => inCluster === 'false' && expected === 'member';

/** Whether the history has anything but shutdown locks. For a node that is down, this means that it left services running. */
export const hasHistory = ({ history }: NodeState): boolean =>
  history.some(({ operations, shutdownLock }) => shutdownLock === undefined || operations.length > 0);

/** For an order to fence the node: its incarnation; 0: none is known. */
export const targetIncarnation = (cib: Cib, name: string): number => knownIncarnation(nodeState(cib, name)) ?? 0;

export interface Joining {
  readonly name: string;
  readonly incarnation: number;
  readonly history: readonly ResourceHistory[];
  readonly attributes: Readonly<Record<string, string>>;
  readonly watchdogMs?: number;
}

/** What the cluster itself has noted of a node (`#node-unfenced`) is void once it was fenced, also if its daemon still runs. */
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
 * What the cluster was not to stop (in maintenance, or unmanaged) runs on without the daemon: it must not be started
 * elsewhere, so its history stays (simulator, seed 31107).
 */
export const leftCleanly = (cib: Cib, name: string): Cib => editNodeState(cib, name, down('down', mayRun));

/**
 * The node was lost. If it was fenced while it was still in the membership, it is down already, and stays clean: fencing it
 * again would hit the node after its restart.
 */
export const lost = (cib: Cib, name: string): Cib =>
  editNodeState(cib, name, (state) =>
    state.expected === 'down' && state.inCluster === 'false' ? state : down('member', () => true)(state),
  );

export const fenced = (cib: Cib, name: string): Cib =>
  editNodeState(cib, name, (state) => ({
    ...down('down', () => false)(state),
    ...(state.isRemote === true ? { wasFenced: '1' } : {}),
  }));

/**
 * Nodes on which certainly nothing runs, and that was not certain in the last status: fenced, or left in order without services.
 * Without fencing also those that are lost, since their services are started elsewhere all the same.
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
 * The fencing was of a previous run of the node: a device may report it after its target has booted and joined again.
 * (Simulator, seed 20549: fenced by disk, a member was taken for down with all that it had started since.)
 */
export const isOutlived = (
  cib: Cib,
  { target, incarnation }: { readonly target: string; readonly incarnation?: number },
): boolean => incarnation !== undefined && incarnation !== targetIncarnation(cib, target);

/** Transient attributes of a node by name. */
export function transientAttributes(state: NodeState | undefined): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (const { pairs } of state?.transientAttributes ?? []) {
    for (const { name, value } of pairs) {
      if (name !== undefined && value !== undefined && !values.has(name)) values.set(name, value);
    }
  }
  return values;
}

/** Sets transient attributes; null removes one. An attribute keeps its place when its value changes. */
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
