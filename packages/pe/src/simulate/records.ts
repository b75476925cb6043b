/** Writes results into a copy of the status section, as the cluster would record them. Used only by simulations. */
import { type Cib, type NodeState, operationDigest, type OperationRecord, type ResourceHistory } from '@systole/cib';

/** A result to be recorded. */
export interface Result {
  readonly node: string;
  /** The node id to use if the node has no status entry yet. */
  readonly nodeId: string;
  /** The names that the resource's history can have. The last one is used for a new history. */
  readonly names: readonly string[];
  readonly agent: ResourceHistory['agent'];
  readonly operation: string;
  readonly intervalMs: number;
  readonly exitCode: number;
  readonly expectedExitCode: number;
  /** Seconds since the Unix epoch. */
  readonly at: number;
  readonly parameters?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
  readonly migration?: { readonly source: string; readonly target: string };
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
type DraftState = Mutable<Omit<NodeState, 'history' | 'transientAttributes'>> & {
  history: ResourceHistory[];
  transientAttributes: NodeState['transientAttributes'];
};

/** A mutable copy of the status section. The original CIB is not modified. */
export class StatusDraft {
  readonly #cib: Cib;
  readonly #states: DraftState[];
  readonly #byName: Map<string, DraftState>;

  constructor(cib: Cib) {
    this.#cib = cib;
    this.#states = cib.status.nodes.map((state) => ({
      ...state,
      history: [...state.history],
    }));
    this.#byName = new Map();
    for (const state of this.#states) {
      if (state.name !== undefined && !this.#byName.has(state.name)) this.#byName.set(state.name, state);
    }
  }

  /** Returns the CIB with the modified status. */
  finish(): Cib {
    return { ...this.#cib, status: { ...this.#cib.status, nodes: this.#states } };
  }

  /** Finds or creates a node's status entry. An entry that has only an id is given the name. */
  node(name: string, id: string): DraftState {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    const unnamed = this.#states.find((state) => state.id === id);
    const state: DraftState = unnamed ?? { id, history: [], transientAttributes: [] };
    state.name = name;
    if (unnamed === undefined) this.#states.push(state);
    this.#byName.set(name, state);
    return state;
  }

  /** Marks a node as a joined member or as down. */
  setMember(name: string, id: string, isUp: boolean): DraftState {
    const state = this.node(name, id);
    state.inCluster = String(isUp);
    state.controller = isUp ? 'online' : 'offline';
    state.join = isUp ? 'member' : 'down';
    state.expected = isUp ? 'member' : 'down';
    return state;
  }

  /** Clears a node's histories and transient attributes, as a restart does. */
  clearNode(name: string, id: string): void {
    const state = this.node(name, id);
    state.history = [];
    state.transientAttributes = [];
  }

  setTransient(name: string, id: string, pairs: Readonly<Record<string, string>>): void {
    const state = this.node(name, id);
    const [first, ...others] = state.transientAttributes;
    const kept = (first?.pairs ?? []).filter((pair) => !(pair.name !== undefined && pair.name in pairs));
    const added = Object.entries(pairs).map(([key, value]) => ({ name: key, value }));
    state.transientAttributes = [{ ...first, pairs: [...kept, ...added] }, ...others];
  }

  transient(name: string, attribute: string): string | undefined {
    const sets = this.#byName.get(name)?.transientAttributes ?? [];
    return sets.flatMap((set) => set.pairs).find((pair) => pair.name === attribute)?.value;
  }

  removeHistory(name: string, resource: string): void {
    const state = this.#byName.get(name);
    if (state !== undefined) state.history = state.history.filter((history) => history.id !== resource);
  }

  removeOperation(name: string, resource: string, operation: string, intervalMs: number): void {
    const histories = this.#byName.get(name)?.history ?? [];
    const at = histories.findIndex((one) => one.id === resource);
    const history = histories[at];
    if (history === undefined) return;
    const operations = history.operations.filter(
      (one) => one.operation !== operation || one.intervalMs !== intervalMs || one.id.endsWith('_last_failure_0'),
    );
    histories[at] = { ...history, operations };
  }

  removeTransient(name: string, isRemoved: (attribute: string) => boolean): void {
    const state = this.#byName.get(name);
    if (state === undefined) return;
    state.transientAttributes = state.transientAttributes.map((set) => ({
      ...set,
      pairs: set.pairs.filter((pair) => pair.name === undefined || !isRemoved(pair.name)),
    }));
  }

  record(result: Result): void {
    const histories = this.node(result.node, result.nodeId).history;
    const place = placeOf(histories, result.names);
    const history = histories[place] ?? { id: result.names.at(-1) ?? '', agent: result.agent, operations: [] };
    const operations = [...history.operations];
    for (const record of recordsFor(result, history)) {
      const at = operations.findIndex((one) => one.id === record.id);
      if (at === -1) operations.push(record);
      else operations[at] = record;
    }
    histories[place] = { ...history, operations };
  }
}

/** Index of the history that matches the earliest of `names`; the length of the list if none matches. */
function placeOf(histories: readonly ResourceHistory[], names: readonly string[]): number {
  for (const name of names) {
    const at = histories.findIndex((history) => history.id === name);
    if (at !== -1) return at;
  }
  return histories.length;
}

/**
 * The records for a result. A failure gets a `last_failure` entry; a failed non-recurring operation also replaces the
 * `last` entry.
 */
function recordsFor(result: Result, history: ResourceHistory): readonly OperationRecord[] {
  const { intervalMs, exitCode, expectedExitCode } = result;
  // After a reload the agent runs with its new parameters, so record it as a start.
  const operation = result.operation === 'reload-agent' || result.operation === 'reload' ? 'start' : result.operation;
  const key = `${history.id}_${operation}_${intervalMs}`;
  const isMigration = operation === 'migrate_to' || operation === 'migrate_from';
  const isFailure = !isMigration && exitCode !== expectedExitCode;
  const callId = Math.max(0, ...history.operations.map((one) => one.callId)) + 1;
  // Transition -1 sorts after any pending operation from the same DC. Stored inputs mask their DC's id with x
  // characters.
  const transitionKey = `${callId}:-1:${expectedExitCode}:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx`;
  const last = `${history.id}_last_0`;
  const ids = isMigration
    ? [key]
    : isFailure
      ? [`${history.id}_last_failure_0`, ...(intervalMs === 0 ? [last] : [])]
      : [intervalMs > 0 ? key : last];
  const { parameters, timeoutMs = 0 } = result;
  const digest =
    parameters === undefined ? undefined : operationDigest(parameters, intervalMs > 0 ? { timeoutMs } : undefined);
  return ids.map((id) => ({
    id,
    key,
    operation,
    intervalMs,
    callId,
    exitCode,
    status: 0,
    transitionKey,
    transitionMagic: `0:${exitCode};${transitionKey}`,
    onNode: result.node,
    lastChange: result.at,
    ...(digest === undefined ? {} : { digest }),
    ...(result.migration === undefined
      ? {}
      : { migrateSource: result.migration.source, migrateTarget: result.migration.target }),
  }));
}
