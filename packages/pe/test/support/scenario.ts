/** A running cluster whose history is produced by executing plans, and by the events that a test or generator adds. */
import {
  type Cib,
  emptyCib,
  machineName,
  type NodeState,
  type OperationRecord,
  pacemakerFeatureSet,
  policyInput,
} from '@systole/cib';
import type { Decision, Injections, TransitionAction } from '@systole/pe';
import type { Engine } from '../../../../test/support/released-engine.ts';
import { configured } from '../../../diagnostics/test/support.ts';

const ROUNDS_MAX = 6;

export class Scenario {
  now = Date.UTC(2026, 6, 1, 12);
  #cib: Cib;
  readonly #engine: Engine;

  /** All members are online, and nothing has been probed. `script` is in the configuration language. */
  constructor(engine: Engine, members: readonly string[], script: string) {
    this.#engine = engine;
    this.#cib = { ...emptyCib, header: { ...emptyCib.header, hasQuorum: true } };
    this.configure([...members.map((name) => `node ${name}`), script].join('\n')).inject({ nodesUp: members });
  }

  /** The policy input, as the DC would provide it. */
  get cib(): Cib {
    return policyInput(this.#cib, this.#cib.header.hasQuorum === true);
  }

  decide(): Decision {
    return this.#engine.schedule(this.cib, { now: this.now });
  }

  /** Adds to the configuration, or edits it. */
  configure(script: string): this {
    this.#cib = { ...this.#cib, configuration: configured(script, this.#cib.configuration) };
    return this;
  }

  load(configuration: Cib['configuration']): this {
    this.#cib = { ...this.#cib, configuration };
    return this;
  }

  /** Replaces everything in the configuration except the nodes. */
  replace(script: string): this {
    this.#cib = { ...this.#cib, configuration: { ...emptyCib.configuration, nodes: this.#cib.configuration.nodes } };
    return this.configure(script);
  }

  inject(injections: Injections): this {
    const injected = this.#engine.inject(this.#cib, injections, (this.now += 2000));
    if (!injected.ok) throw new Error(injected.error.join('; '));
    this.#cib = injected.value;
    return this;
  }

  editNode(name: string, edit: (state: NodeState) => Partial<NodeState>): this {
    const { status } = this.#cib;
    const isNew = !status.nodes.some((state) => state.name === name);
    const nodes = isNew ? [...status.nodes, { id: name, name, transientAttributes: [], history: [] }] : status.nodes;
    this.#cib = {
      ...this.#cib,
      status: { ...status, nodes: nodes.map((state) => (state.name === name ? { ...state, ...edit(state) } : state)) },
    };
    return this;
  }

  editRecords(node: string, resource: string, edit: (record: OperationRecord) => Partial<OperationRecord>): this {
    return this.editNode(node, ({ history }) => ({
      history: history.map((one) =>
        one.id === resource
          ? { ...one, operations: one.operations.map((record) => ({ ...record, ...edit(record) })) }
          : one,
      ),
    }));
  }

  setAttribute(node: string, name: string, value: string): this {
    return this.editNode(node, ({ transientAttributes }) => {
      const others = transientAttributes.flatMap(({ pairs }) => pairs).filter((pair) => pair.name !== name);
      return { transientAttributes: [{ pairs: [...others, { name, value }] }] };
    });
  }

  /** Erases the history of one resource on a node, or of all resources. */
  erase(node: string, resource?: string): this {
    return this.editNode(node, ({ history }) => ({ history: history.filter(({ id }) => id !== (resource ?? id)) }));
  }

  /** Records that an operation is in flight. */
  begin({
    node = '',
    resource = '',
    agent = '',
    operation,
    source,
    target,
    expectedExitCode = 0,
  }: TransitionAction): this {
    const transitionKey = `1:1:${expectedExitCode}:dc`;
    const record: OperationRecord = {
      id: `${resource}_pending_0`,
      key: `${resource}_${operation}_0`,
      operation,
      intervalMs: 0,
      callId: -1,
      exitCode: 193,
      status: -1,
      transitionKey,
      transitionMagic: `-1:193;${transitionKey}`,
      onNode: node,
      lastChange: this.now / 1000,
      ...(source === undefined || target === undefined ? {} : { migrateSource: source, migrateTarget: target }),
    };
    const [agentClass = '', provider = '', type] = agent.split(':');
    const agentName =
      type === undefined ? { class: agentClass, type: provider } : { class: agentClass, provider, type };
    return this.editNode(node, ({ history }) => {
      const own = history.find(({ id }) => id === resource) ?? { id: resource, agent: agentName, operations: [] };
      return {
        history: [...history.filter((one) => one !== own), { ...own, operations: [...own.operations, record] }],
      };
    });
  }

  /** The real actions of the next plan, in an order in which they can run. */
  nextActions(): readonly TransitionAction[] {
    const { transition } = this.decide();
    const { done } = this.#engine.applyTransition(this.#cib, transition, { at: this.now / 1000 });
    return done.flatMap((index) => transition.actions[index] ?? []).filter(({ kind }) => kind !== 'pseudo');
  }

  /** Records the result of an action as a cluster would. Without `exitCode`, the action succeeds. */
  complete(action: TransitionAction, exitCode?: number): this {
    const { node = '', resource = '', operation, intervalMs = 0, meta } = action;
    const failures = new Map(
      exitCode === undefined ? [] : [[`${resource}_${operation}_${intervalMs}@${node}`, exitCode]],
    );
    // A cluster records anonymous instances without their numbers.
    const recorded = { ...action, key: `${resource}_${operation}_${intervalMs}`, instance: resource };
    const transition = { settings, actions: [recorded], orderings: [] };
    this.#cib = this.#engine.applyTransition(this.#cib, transition, { at: (this.now += 1000) / 1000, failures }).cib;
    const other = meta['container'] === undefined ? {} : { other: { [machineName]: meta['container'] } };
    this.editRecords(node, resource, () => ({ featureSet: pacemakerFeatureSet, ...other }));
    if (operation === 'migrate_from')
      this.editRecords(action.source ?? '', resource, (record) =>
        record.operation === 'migrate_to' ? { isClosed: true } : {},
      );
    if (exitCode !== undefined) return this;
    if (action.agent === 'ocf:pacemaker:remote' && operation === 'start')
      this.editNode(resource, () => ({
        isRemote: true,
        inCluster: 'true',
        expected: 'member',
        wasFenced: '0',
        ...other,
      }));
    if (operation === 'stop' && action.downed !== undefined)
      this.editNode(resource, () => ({ inCluster: 'false', expected: 'down' }));
    if (operation === 'do_shutdown') this.inject({ nodesDown: [node] });
    if (operation === 'on') this.setAttribute(node, '#node-unfenced', '1');
    else if (action.kind === 'fence')
      this.erase(node).editNode(node, ({ isRemote }) => (isRemote === true ? { wasFenced: '1' } : {}));
    return this;
  }

  /** Executes plans until the cluster is idle, or for a few rounds if it never is. */
  settle(): this {
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const actions = this.nextActions();
      if (actions.length === 0) break;
      for (const action of actions) this.complete(action);
    }
    return this;
  }
}

const settings = {
  clusterDelayMs: 0,
  fencingTimeoutMs: 0,
  batchLimit: 0,
  migrationLimit: -1,
  failedStopOffset: 1_000_000,
  failedStartOffset: 1_000_000,
};
