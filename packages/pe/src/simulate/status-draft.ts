/** An editable copy of a CIB's status section, in which simulated events are recorded as the cluster would record them. */
import {
  addScores,
  type AgentName,
  type Cib,
  failCountName,
  formatScore,
  healingNotes,
  INFINITY,
  lastFailureName,
  type NodeState,
  type OperationRecord,
  parseScore,
  type ResourceHistory,
  withAssignment,
} from '@systole/cib';
import { isFailureRecord } from '../observe/records.ts';

export interface NodeName {
  readonly id: string;
  readonly name: string;
}

export interface SimulatedResult {
  readonly resource: string;
  readonly agent: Partial<AgentName>;
  readonly operation: string;
  readonly intervalMs: number;
  readonly exitCode: number;
  readonly expectedExitCode: number;
  /** What a failure adds to the fail count. */
  readonly penalty: number;
  readonly details?: Partial<OperationRecord>;
}

interface Entry {
  state: NodeState;
  readonly histories: Map<string, ResourceHistory>;
}

const memberships = {
  up: { inCluster: 'true', controller: 'online', join: 'member', expected: 'member' },
  failed: { inCluster: 'false', controller: 'online', join: 'member', expected: 'member' },
  down: { inCluster: 'false', controller: 'offline', join: 'down', expected: 'down', transientAttributes: [] },
};

const simulatedDc = 'xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx';

export class StatusDraft {
  readonly #cib: Cib;
  readonly #entries: Entry[];
  readonly #byName = new Map<string, Entry>();
  /** Both are kept above those of every existing record, so that a simulated result is always the newest. */
  #callId = 0;
  #time: number;

  /** `now` is in seconds since the Unix epoch. */
  constructor(cib: Cib, now: number) {
    this.#cib = cib;
    this.#entries = cib.status.nodes.map((state) => ({
      state,
      histories: new Map(state.history.map((one) => [one.id, one])),
    }));
    this.#time = now;
    for (const { operations } of cib.status.nodes.flatMap(({ history }) => history))
      for (const { callId, lastChange = 0 } of operations) {
        this.#callId = Math.max(this.#callId, callId);
        this.#time = Math.max(this.#time, lastChange + 1);
      }
  }

  get cib(): Cib {
    const nodes = this.#entries.map(({ state, histories }) => ({ ...state, history: [...histories.values()] }));
    return { ...this.#cib, status: { ...this.#cib.status, nodes } };
  }

  setMembership(node: NodeName, membership: keyof typeof memberships): void {
    const entry = this.#entry(node);
    entry.state = { ...entry.state, ...memberships[membership] };
    if (membership === 'down') entry.histories.clear();
  }

  has(node: NodeName, resource: string): boolean {
    return this.#entry(node).histories.has(resource);
  }

  record(node: NodeName, result: SimulatedResult): void {
    const { resource, agent, operation, intervalMs, exitCode, expectedExitCode } = result;
    const hasFailed = exitCode !== expectedExitCode;
    const key = `${resource}_${operation}_${intervalMs}`;
    const callId = ++this.#callId;
    // Only their times show in which order the steps of a migration ran on its two nodes.
    if (operation.startsWith('migrate_')) this.#time += 1;
    const transitionKey = `${callId}:-1:${expectedExitCode}:${simulatedDc}`;
    const id = intervalMs > 0 || operation.startsWith('migrate_') ? key : `${resource}_last_0`;
    const record = {
      id,
      key,
      operation,
      intervalMs,
      callId,
      exitCode,
      status: 0,
      transitionKey,
      transitionMagic: `0:${exitCode};${transitionKey}`,
      onNode: node.name,
      lastChange: this.#time,
      ...result.details,
    };
    const failure = { ...record, id: `${resource}_last_failure_0` };
    // A failed monitor keeps the record of its last success.
    const added = hasFailed ? (intervalMs > 0 ? [failure] : [record, failure]) : [record];
    const { histories } = this.#entry(node);
    const history = histories.get(resource) ?? { id: resource, agent, operations: [] };
    const kept = history.operations.filter((old) => old.callId >= 0 && added.every((one) => one.id !== old.id));
    histories.set(resource, { ...history, operations: [...kept, ...added] });
    const isFinding = operation === 'monitor' && intervalMs === 0 && [0, 7, 8].includes(exitCode);
    if (hasFailed && !isFinding) this.#countFailure(node, result);
  }

  /** Notes on the sources of migrations that their target has reported the resource's state. */
  closeMigrations(target: NodeName, resource: string): void {
    const isOpen = ({ operation, migrateTarget }: OperationRecord): boolean =>
      operation === 'migrate_to' && migrateTarget === target.name;
    for (const { histories } of this.#entries) {
      const history = histories.get(resource);
      if (history?.operations.some(isOpen) !== true) continue;
      const operations = history.operations.map((one): OperationRecord =>
        isOpen(one) ? { ...one, isClosed: true } : one,
      );
      histories.set(resource, { ...history, operations });
    }
  }

  forgetRecord(node: NodeName, resource: string, id: string): void {
    const { histories } = this.#entry(node);
    const history = histories.get(resource);
    if (history !== undefined)
      histories.set(resource, { ...history, operations: history.operations.filter((one) => one.id !== id) });
  }

  forgetResource(node: NodeName, resource: string): void {
    this.#entry(node).histories.delete(resource);
  }

  clearFailures(node: NodeName, resource: string, movedAt?: string): void {
    const entry = this.#entry(node);
    const isOther = ({ name = '' }: { readonly name?: string }): boolean =>
      /^(?:fail-count|last-failure)-([^#]+)/.exec(name)?.[1] !== resource;
    const cleared = entry.state.transientAttributes.map((set) => ({
      ...set,
      pairs: set.pairs.filter(isOther),
    }));
    const name = lastFailureName(resource, healingNotes.moved, 0);
    const transientAttributes = movedAt === undefined ? cleared : withAssignment(cleared, { name, value: movedAt });
    entry.state = { ...entry.state, transientAttributes };
    // The record of a failure is needed until the resource has been recovered.
    const records = entry.histories.get(resource)?.operations ?? [];
    const failure = records.find(isFailureRecord);
    if (failure !== undefined && records.some(({ callId }) => callId > failure.callId))
      this.forgetRecord(node, resource, failure.id);
  }

  #countFailure(node: NodeName, { resource, operation, intervalMs, penalty }: SimulatedResult): void {
    const entry = this.#entry(node);
    const name = failCountName(resource, operation, intervalMs);
    const sets = entry.state.transientAttributes;
    const valueOf = (wanted: string): number =>
      parseScore(sets.flatMap(({ pairs }) => pairs).find((pair) => pair.name === wanted)?.value ?? '0') ?? 0;
    const retries = lastFailureName(resource, healingNotes.retries, 0);
    const counted =
      operation === 'start' && valueOf(name) >= INFINITY
        ? withAssignment(sets, { name: retries, value: String(valueOf(retries) + 1) })
        : withAssignment(sets, { name, value: formatScore(addScores(valueOf(name), penalty)) });
    const transientAttributes = withAssignment(counted, {
      name: lastFailureName(resource, operation, intervalMs),
      value: String(this.#time),
    });
    entry.state = { ...entry.state, transientAttributes };
  }

  #entry({ id, name }: NodeName): Entry {
    let entry =
      this.#byName.get(name) ??
      this.#entries.find(({ state }) => state.id === id) ??
      this.#entries.find(({ state }) => state.name === name);
    if (entry === undefined) {
      entry = { state: { id, name, transientAttributes: [], history: [] }, histories: new Map() };
      this.#entries.push(entry);
    }
    this.#byName.set(name, entry);
    return entry;
  }
}
