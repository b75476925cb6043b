/**
 * Remote nodes in the status section: which member may send them commands, and what they have reported.
 *
 * A remote node is not a member. One member, its *holder*, has the connection and relays its messages. Each start of a
 * connection has a *term*: the position of its command in the total order, which all members record on delivery. The
 * term acts as a fencing token. The holder is recognised once it has reported the node's resources (`join`). Until
 * then, and after the connection is lost, no commands are sent to the node.
 *
 * | event | in the status |
 * |---|---|
 * | a member is instructed to start the connection | its term, and that member as the holder |
 * | the holder has reported the node's resources | in the cluster, with its history |
 * | the connection or its holder is lost | not in the cluster; the history stays, as the resources keep running |
 * | fenced | no history until the next `join` |
 */
import { type Cib, connectedNodes, isRemoteAgent, machineName, type NodeState, obeyedTerm } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import type { Position, Relayed } from '../contract/messages.ts';
import { agentName, historyName } from '../contract/transition-action.ts';
import { editNodeState, fenced, isKnownRun, nodeState, transientAttributes } from './node-state.ts';

const notes = {
  term: 'systole-term',
  holder: 'systole-holder',
  obeyed: obeyedTerm,
  heard: 'systole-heard',
} as const;

/** Formats a position in the total order as a term. Later positions give higher terms. */
const termAt = ({ view, sequence }: Position): string => `${view}.${sequence}`;

export interface RemoteTerm {
  readonly term: string;
  readonly holder: string;
  /** The last term that the node is known to have accepted, if any. */
  readonly previous?: string;
}

/** The member that may currently connect to the node, and its term. */
export function remoteTerm(cib: Cib, node: string): RemoteTerm | undefined {
  const { [notes.term]: term, [notes.holder]: holder, [notes.obeyed]: previous } = nodeState(cib, node)?.other ?? {};
  if (term === undefined || holder === undefined) return undefined;
  return { term, holder, ...(previous === undefined ? {} : { previous }) };
}

const isHeld = ({ isRemote, inCluster, other }: NodeState): boolean =>
  isRemote === true &&
  inCluster === 'true' &&
  other?.[notes.holder] !== undefined &&
  other[notes.term] === other[notes.obeyed];

/** The member that relays commands to the node, if any. */
export function holderOf(cib: Cib, node: string): string | undefined {
  const state = nodeState(cib, node);
  return state !== undefined && isHeld(state) ? state.other?.[notes.holder] : undefined;
}

/** The remote nodes that had a holder in `before`, and have none or a different one in `after`. */
export function disconnectedNodes(before: Cib, after: Cib): readonly string[] {
  if (before.status.nodes === after.status.nodes) return [];
  return before.status.nodes.flatMap((state, index) => {
    if (state.isRemote !== true || state === after.status.nodes[index]) return [];
    const name = state.name ?? state.id;
    const holder = holderOf(before, name);
    return holder === undefined || holderOf(after, name) === holder ? [] : [name];
  });
}

const isConnection = (action: TransitionAction): boolean => {
  const agent = agentName(action);
  return agent !== undefined && isRemoteAgent(agent);
};

const connects: ReadonlySet<string> = new Set(['start', 'migrate_from']);

/** Records a new term and holder when a member is instructed to start a connection. */
export function withTerm(cib: Cib, to: string, action: TransitionAction, position: Position): Cib {
  if (!isConnection(action) || !connects.has(action.operation)) return cib;
  return editNodeState(cib, historyName(action), (state) => ({
    ...state,
    isRemote: true,
    other: { ...state.other, [notes.term]: termAt(position), [notes.holder]: to },
  }));
}

/**
 * Records the resource that hosts a guest node. It must remain known after the configuration is deleted, or the
 * connection's records are lost with a daemon.
 */
export function withMachine(cib: Cib, action: TransitionAction): Cib {
  const machine = action.meta['container'];
  if (machine === undefined || !isConnection(action) || !connects.has(action.operation)) return cib;
  return editNodeState(cib, historyName(action), (state) => ({
    ...state,
    other: { ...state.other, [machineName]: machine },
  }));
}

/** Marks a remote node as disconnected. No more results will arrive, but its resources keep running. */
export const disconnect = (state: NodeState): NodeState => {
  const { [notes.holder]: _holder, ...other } = state.other ?? {};
  const isJoined = state.inCluster === 'true';
  return { ...state, ...(isJoined ? { inCluster: 'false', controller: 'offline', join: 'down' } : {}), other };
};

/** Releases one or all of a member's remote nodes, because it has left or has reported the disconnection. */
export const withoutHolder = (cib: Cib, holder: string, node?: string): Cib =>
  cib.status.nodes.reduce((after, { id, name = id, isRemote, other }) => {
    const isMeant = isRemote === true && other?.[notes.holder] === holder && (node === undefined || node === name);
    return isMeant ? editNodeState(after, name, disconnect) : after;
  }, cib);

/** Whether the message comes from the node's holder under the current term. */
export const isFromHolder = (cib: Cib, from: string, { node, term }: Relayed): boolean => {
  const known = remoteTerm(cib, node);
  return known?.holder === from && known.term === term;
};

/** The sequence number of the last message applied from the current run of the node's executor. */
export const lastHeard = (cib: Cib, node: string): number => Number(nodeState(cib, node)?.other?.[notes.heard] ?? 0);

export const withHeard = (cib: Cib, node: string, number: number): Cib =>
  editNodeState(cib, node, (state) => ({ ...state, other: { ...state.other, [notes.heard]: String(number) } }));

type Join = Extract<Relayed['message'], { type: 'join' }>;

/**
 * Preserves attributes across a reconnection. Promotion scores and fail counts exist only in the status, and last as
 * long as the resources: until the machine reboots, after which its executor has no history.
 */
export function withKeptAttributes(cib: Cib, node: string, join: Join): Join {
  if (join.history.length === 0 && !isKnownRun(cib, node, join.incarnation)) return join;
  return {
    ...join,
    attributes: { ...Object.fromEntries(transientAttributes(nodeState(cib, node))), ...join.attributes },
  };
}

/** Restores the fields specific to remote nodes after `joined`, and records the term as accepted. */
export const withObeyed = (cib: Cib, { node, term, number = 0 }: Relayed, before: NodeState | undefined): Cib =>
  editNodeState(cib, node, (state) => ({
    ...state,
    isRemote: true,
    ...(before?.inMaintenance === undefined ? {} : { inMaintenance: before.inMaintenance }),
    other: {
      ...before?.other,
      ...state.other,
      [notes.term]: term,
      [notes.obeyed]: term,
      [notes.heard]: String(number),
    },
  }));

/** Records the maintenance state of remote nodes, which the policy engine reads back. */
export const withMaintenance = (cib: Cib, nodes: Readonly<Record<string, boolean>>): Cib =>
  Object.entries(nodes).reduce(
    (after, [id, isOn]) =>
      editNodeState(after, id, (state) => ({ ...state, isRemote: true, inMaintenance: isOn ? '1' : '0' })),
    cib,
  );

/**
 * Marks newly configured remote nodes as down instead of lost. They have never run anything for this cluster, and must
 * not be fenced just because they cannot be reached yet.
 */
export function withNewRemoteNodes(cib: Cib, before: Cib): Cib {
  if (cib.configuration.resources === before.configuration.resources) return cib;
  const known = new Set(connectedNodes(before.configuration).map(({ name }) => name));
  return withNeverConnected(
    cib,
    unknownRemotes(cib).filter((name) => !known.has(name)),
  );
}

/** The configured remote nodes that have no entry in the status. */
const unknownRemotes = (cib: Cib): readonly string[] =>
  connectedNodes(cib.configuration).flatMap(({ kind, name }) =>
    kind === 'remote' && nodeState(cib, name) === undefined ? [name] : [],
  );

/** Marks the nodes as down, unless the status has gained an entry for them in the meantime. */
const withNeverConnected = (cib: Cib, names: readonly string[]): Cib =>
  names.reduce(
    (after, name) =>
      nodeState(after, name) === undefined
        ? editNodeState(fenced(after, name), name, (state) => ({ ...state, isRemote: true }))
        : after,
    cib,
  );
