/**
 * Remote nodes in the status: who may give them orders, and what they have told.
 *
 * A remote node is no member. One member, its *holder*, has the link to it and speaks for it. Each start of a connection has
 * a *term*, its place in the agreed order, which all members note when the order is delivered. The holder of that term is
 * heard once it has told what runs there (`join`); until then, and after the link is lost, nobody orders anything there.
 *
 * | event | in the status |
 * |---|---|
 * | the connection is ordered to start on a member | its term, and that member as the holder |
 * | the holder has told what runs there | in the cluster, with its history |
 * | the link is lost, or its holder | not in the cluster; the history stays, since the services go on |
 * | fenced | no history, until the next `join` |
 */
import { type Cib, connectedNodes, isRemoteAgent, machineName, type NodeState, obeyedTerm } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import type { Position, Relayed } from '../context/messages.ts';
import { agentName, historyName } from '../context/transition-action.ts';
import { editNodeState, fenced, isKnownRun, nodeState, transientAttributes } from './node-state.ts';

const notes = {
  term: 'systole-term',
  holder: 'systole-holder',
  obeyed: obeyedTerm,
  heard: 'systole-heard',
} as const;

/** A place in the agreed order; the later one is the higher. */
const termAt = ({ view, sequence }: Position): string => `${view}.${sequence}`;

export interface RemoteTerm {
  readonly term: string;
  readonly holder: string;
  /** The term that the node was known to obey last, if any. */
  readonly previous?: string;
}

/** Who may connect to the node now, and with what. */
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

/** The member that gives the node its orders; undefined where none does. */
export function holderOf(cib: Cib, node: string): string | undefined {
  const state = nodeState(cib, node);
  return state !== undefined && isHeld(state) ? state.other?.[notes.holder] : undefined;
}

/** Remote nodes that had a holder in `before`, and have none, or another one, in `after`. */
export function nodesLetGo(before: Cib, after: Cib): readonly string[] {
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

/** A member is ordered to connect: from now on it is the holder. */
export function withTerm(cib: Cib, to: string, action: TransitionAction, position: Position): Cib {
  if (!isConnection(action) || !connects.has(action.operation)) return cib;
  return editNodeState(cib, historyName(action), (state) => ({
    ...state,
    isRemote: true,
    other: { ...state.other, [notes.term]: termAt(position), [notes.holder]: to },
  }));
}

/** What a guest node runs in must be known when its configuration is gone, and with a daemon the records of its connection. */
export function withMachine(cib: Cib, action: TransitionAction): Cib {
  const machine = action.meta['container'];
  if (machine === undefined || !isConnection(action) || !connects.has(action.operation)) return cib;
  return editNodeState(cib, historyName(action), (state) => ({
    ...state,
    other: { ...state.other, [machineName]: machine },
  }));
}

/** The link is gone, and with it all that would be told; what runs there runs on. */
const letGo = (state: NodeState): NodeState => {
  const { [notes.holder]: _holder, ...other } = state.other ?? {};
  const isJoined = state.inCluster === 'true';
  return { ...state, ...(isJoined ? { inCluster: 'false', controller: 'offline', join: 'down' } : {}), other };
};

/** A member does not hold these nodes any more, or all of its: it has gone, or has said so. */
export const withoutHolder = (cib: Cib, holder: string, node?: string): Cib =>
  cib.status.nodes.reduce((after, { id, name = id, isRemote, other }) => {
    const isMeant = isRemote === true && other?.[notes.holder] === holder && (node === undefined || node === name);
    return isMeant ? editNodeState(after, name, letGo) : after;
  }, cib);

/** Whether it is from the holder, under the present term. */
export const isFromHolder = (cib: Cib, from: string, { node, term }: Relayed): boolean => {
  const known = remoteTerm(cib, node);
  return known?.holder === from && known.term === term;
};

/** The number of the last thing that the node has told and that is known, of this run of its executor. */
export const lastHeard = (cib: Cib, node: string): number => Number(nodeState(cib, node)?.other?.[notes.heard] ?? 0);

export const withHeard = (cib: Cib, node: string, number: number): Cib =>
  editNodeState(cib, node, (state) => ({ ...state, other: { ...state.other, [notes.heard]: String(number) } }));

type Join = Extract<Relayed['message'], { type: 'join' }>;

/**
 * Promotion scores and fail counts are in the status alone, and last as long as the services do: until the machine boots, after
 * which a new executor has no history.
 */
export function withKeptAttributes(cib: Cib, node: string, join: Join): Join {
  if (join.history.length === 0 && !isKnownRun(cib, node, join.incarnation)) return join;
  return {
    ...join,
    attributes: { ...Object.fromEntries(transientAttributes(nodeState(cib, node))), ...join.attributes },
  };
}

/** After `joined`: what the status knows of remote nodes alone. */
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

/** The policy engine is told what it has been told of their maintenance. */
export const withMaintenance = (cib: Cib, nodes: Readonly<Record<string, boolean>>): Cib =>
  Object.entries(nodes).reduce(
    (after, [id, isOn]) =>
      editNodeState(after, id, (state) => ({ ...state, isRemote: true, inMaintenance: isOn ? '1' : '0' })),
    cib,
  );

/**
 * Remote nodes that an operator has just configured have never run anything for this cluster: they count as down, not as
 * lost, and none is fenced because it cannot be reached yet.
 */
export function withNewRemoteNodes(cib: Cib, before: Cib): Cib {
  if (cib.configuration.resources === before.configuration.resources) return cib;
  const known = new Set(connectedNodes(before.configuration).map(({ name }) => name));
  return withNeverConnected(
    cib,
    unknownRemotes(cib).filter((name) => !known.has(name)),
  );
}

/** Remote nodes that are configured, and of which the status says nothing. */
export const unknownRemotes = (cib: Cib): readonly string[] =>
  connectedNodes(cib.configuration).flatMap(({ kind, name }) =>
    kind === 'remote' && nodeState(cib, name) === undefined ? [name] : [],
  );

/** They count as down, unless something has become known of them meanwhile. */
export const withNeverConnected = (cib: Cib, names: readonly string[]): Cib =>
  names.reduce(
    (after, name) =>
      nodeState(after, name) === undefined
        ? editNodeState(fenced(after, name), name, (state) => ({ ...state, isRemote: true }))
        : after,
    cib,
  );
