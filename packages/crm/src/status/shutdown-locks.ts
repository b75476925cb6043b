/**
 * `shutdown-lock` in the status. The policy engine marks the stops of a node that is shutting down; the mark is kept in the
 * resource's history on that node, and survives the node's departure and return.
 *
 * A lock ends when the resource may be running again anywhere, when the node is fenced, or when an operator refreshes the
 * resource. The policy engine ignores a lock that is older than `shutdown-lock-limit`.
 */
import type { Cib, NodeState, ResourceHistory } from '@systole/cib';
import type { ControllerMessage } from '../contract/messages.ts';
import { historyName } from '../contract/transition-action.ts';
import { mayRun } from './may-run.ts';
import { editNodeState, nodeState, transientAttributes } from './node-state.ts';

interface Lock extends Pick<ResourceHistory, 'id' | 'agent'> {
  readonly node: string;
  readonly since: string;
}

/**
 * Returns `after` with the locks that hold once `message` has been applied to `before`. `message` is absent for
 * departures.
 */
export function withShutdownLocks(before: Cib, after: Cib, message?: ControllerMessage): Cib {
  if (message?.type === 'change') return after;
  const releases = message?.type === 'fenced' || message?.type === 'cleaned';
  const present = locksIn(after);
  const wanted = [...(releases ? present : locksIn(before)), ...orderedLock(after, message)].filter((lock) =>
    stillHolds(after, lock),
  );
  const isIn = (locks: readonly Lock[], { node, id }: Lock): boolean =>
    locks.some((other) => other.node === node && other.id === id);
  const cleared = present.filter((lock) => !isIn(wanted, lock)).reduce(unlocked, after);
  return wanted.filter((lock) => !isIn(present, lock)).reduce(locked, cleared);
}

function orderedLock(cib: Cib, message: ControllerMessage | undefined): readonly Lock[] {
  if (message?.type !== 'perform') return [];
  const { to: node, action } = message;
  if (action.operation !== 'stop' || action.shutdownLock === undefined) return [];
  const entry = nodeState(cib, node)?.history.find(({ id }) => id === historyName(action));
  return entry === undefined ? [] : [{ node, id: entry.id, agent: entry.agent, since: String(action.shutdownLock) }];
}

/** On the node that is shutting down, the resource runs until its stop has finished. */
const stillHolds = ({ status }: Cib, lock: Lock): boolean =>
  status.nodes.every(
    (state) =>
      !state.history.some((entry) => entry.id === lock.id && mayRun(entry)) ||
      ((state.name ?? state.id) === lock.node && transientAttributes(state).has('shutdown')),
  );

/** A cache, because this runs for every message and a message changes few node states. */
const locksByState = new WeakMap<NodeState, readonly Lock[]>();

const locksIn = ({ status }: Cib): readonly Lock[] =>
  status.nodes.flatMap((state) => {
    const node = state.name ?? state.id;
    const locks =
      locksByState.get(state) ??
      state.history
        .filter(({ shutdownLock }) => shutdownLock !== undefined)
        .map(({ id, agent, shutdownLock: since = '' }) => ({ node, id, agent, since }));
    locksByState.set(state, locks);
    return locks;
  });

const locked = (cib: Cib, { node, id, agent, since }: Lock): Cib =>
  editNodeState(cib, node, (state) => {
    const index = state.history.findIndex((entry) => entry.id === id);
    const entry = { id, agent, operations: [], ...state.history[index], shutdownLock: since };
    return { ...state, history: index < 0 ? [...state.history, entry] : state.history.with(index, entry) };
  });

const unlocked = (cib: Cib, { node, id }: Lock): Cib =>
  editNodeState(cib, node, (state) => ({
    ...state,
    history: state.history.flatMap((entry) => {
      if (entry.id !== id) return [entry];
      const { shutdownLock: _released, ...rest } = entry;
      return rest.operations.length === 0 ? [] : [rest];
    }),
  }));
