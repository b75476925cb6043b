/**
 * Matches the names in the status section with the configuration. An *observed resource* is whatever a node keeps one history of:
 * a primitive, one instance of a unique clone, or all instances of an anonymous clone. A history that matches nothing
 * belongs to a removed resource, which gets a definition of its own so that it can be stopped.
 */
import {
  clusterRecoveryClass,
  compareVersionTexts,
  isAddressAgent,
  isRemoteAgent,
  machineName,
  obeyedTerm,
  type RecoveryClass,
  type ResourceHistory,
  resourceIdOf,
  statelessName,
  stopTimeoutName,
} from '@systole/cib';
import { exitCode as exit } from '@systole/kernel';
import type { Context } from '../configuration/context.ts';
import type { CloneDefinition, Definition, PrimitiveDefinition } from '../configuration/definition.ts';
import { connectionAgent, implicitPrimitive } from '../configuration/implicit.ts';
import { lacksFencing } from '../configuration/options.ts';
import { definePrimitive, topLevel } from '../configuration/primitives.ts';
import { wholeNumber } from '../configuration/values.ts';
import type { History } from './cluster-state.ts';
import { chronological, describesState, hasSucceeded } from './records.ts';

export interface ObservedResource {
  readonly name: string;
  readonly definition: PrimitiveDefinition;
  readonly clone: CloneDefinition | undefined;
  readonly isBundled: boolean;
  /** The ID of the member that precedes it in its group. */
  readonly previous?: string | undefined;
  readonly isRemoved: boolean;
  /** Filled in node by node. */
  readonly histories: History[];
}

export class ObservedResources {
  readonly #context: Context;
  readonly #configured = new Map<string, ObservedResource>();
  readonly #removed = new Map<string, ObservedResource>();

  #histories: ReadonlyMap<string, readonly ResourceHistory[]> | undefined;

  constructor(context: Context, definitions: readonly Definition[]) {
    this.#context = context;
    for (const definition of definitions) this.#add(definition, undefined, false);
    if (context.options.connections.size > 0) this.#addRemovedConnections();
  }

  /** Connections come last, after the machines that they connect to. */
  get removed(): readonly ObservedResource[] {
    return [...this.#removed.values()].sort(
      (a, b) => Number(a.definition.isConnection) - Number(b.definition.isConnection),
    );
  }

  get connections(): readonly ObservedResource[] {
    return [...this.#configured.values(), ...this.#removed.values()].filter(
      ({ definition, clone }) => definition.isConnection && clone === undefined,
    );
  }

  named(name: string | undefined): ObservedResource | undefined {
    return name === undefined ? undefined : (this.#configured.get(name) ?? this.#removed.get(name));
  }

  /** Returns the resource of a history, after defining it as a removed resource if necessary. */
  of(history: ResourceHistory): ObservedResource {
    const exact = this.#configured.get(history.id);
    if (exact !== undefined) return exact;
    const id = resourceIdOf(history.id);
    const namesake = this.#configured.get(id) ?? this.#configured.get(`${id}:0`);
    const isAnonymous = namesake?.definition.settings.isUnique === false;
    if (isAnonymous && !wasUnique(history)) return namesake;
    return this.#removed.get(history.id) ?? this.#addRemoved(history, namesake);
  }

  #add(
    definition: Definition | undefined,
    clone: CloneDefinition | undefined,
    isBundled: boolean,
    previous?: string,
  ): void {
    if (definition === undefined) return;
    if (definition.kind === 'clone') return this.#add(definition.member, definition, isBundled);
    if (definition.kind === 'group')
      return definition.members.forEach((member, at, all) => this.#add(member, clone, false, all[at - 1]?.id));
    if (definition.kind === 'bundle') {
      const parts = definition.replicas.flatMap(({ ip, container, remote }) => [ip, container, remote]);
      return [...parts, definition.child].forEach((part) => this.#add(part, undefined, true));
    }
    const names = clone?.settings.isUnique
      ? Array.from({ length: Math.max(1, clone.clone.max) }, (_, number) => `${definition.id}:${number}`)
      : [definition.id];
    for (const name of names)
      this.#configured.set(name, { name, definition, clone, isBundled, previous, isRemoved: false, histories: [] });
  }

  /** A node outlives the configuration of its connection for as long as it may be running something. */
  #addRemovedConnections(): void {
    const { nodes } = this.#context.cib.status;
    for (const { history } of nodes) for (const one of history) if (isRemoteAgent(one.agent)) this.of(one);

    for (const { id, name = id, other, history } of nodes) {
      const container = other?.[machineName];
      // A guest ends with its machine. A configured machine may be running without having been probed yet.
      const mayBeUp =
        container === undefined
          ? other?.[obeyedTerm] !== undefined && this.#context.options.isFencingEnabled
          : this.#configured.has(container) || this.#historiesOf(container).some(mayBeActive);
      if (mayBeUp && history.some(mayBeActive)) this.of({ id: name, agent: connectionAgent, operations: [] });
    }
  }

  #addRemoved(history: ResourceHistory, namesake: ObservedResource | undefined): ObservedResource {
    const { id: name } = history;
    const agent = { class: '', type: '', ...history.agent };
    // An operator who has told the cluster to leave a resource alone means its former instances too.
    const inherited = namesake?.definition.settings.meta;
    const meta = {
      'is-managed': this.#context.options.stopsRemoved ? inherited?.get('is-managed') : 'false',
      maintenance: inherited?.get('maintenance'),
      container: isRemoteAgent(agent) ? this.#machineOf(name) : history.container,
    };
    const operations = this.#recordedOperations(name);
    const definition = definePrimitive(
      this.#context,
      implicitPrimitive(name, agent, { meta, operations }),
      agent,
      topLevel,
      namesake?.definition.settings.recoveryClass ?? this.#recordedClass(history),
    );
    const observed = { name, definition, clone: undefined, isBundled: false, isRemoved: true, histories: [] };
    this.#removed.set(name, observed);
    return observed;
  }

  #historiesOf(name: string): readonly ResourceHistory[] {
    this.#histories ??= Map.groupBy(
      this.#context.cib.status.nodes.flatMap(({ history }) => history),
      ({ id }) => id,
    );
    return this.#histories.get(name) ?? [];
  }

  /** A removed resource is stopped with the timeout that was recorded when it started. */
  #recordedOperations(resource: string): readonly { readonly name: string; readonly timeout: string }[] {
    const timeoutMs = this.#historiesOf(resource)
      .flatMap(({ operations }) => operations)
      .reduce((longest, { other }) => Math.max(longest, wholeNumber(other?.[stopTimeoutName]) ?? 0), 0);
    return timeoutMs === 0 ? [] : ['stop', 'demote'].map((name) => ({ name, timeout: `${timeoutMs}ms` }));
  }

  /**
   * A removed resource keeps the class that was recorded with its operations. Without such a record and without
   * fencing, it counts as stateless if all remaining resources are, or if it is an address and none remain.
   */
  #recordedClass({ id, agent }: ResourceHistory): RecoveryClass {
    const { cib, options } = this.#context;
    const records = this.#historiesOf(id).flatMap(({ operations }) => operations);
    if (records.some(({ other }) => other?.[statelessName] === 'true')) return 'stateless';
    const wasStarted = records.some(({ operation }) => operation === 'start' || operation === 'migrate_from');
    if (!wasStarted || !lacksFencing(options)) return 'exclusive';
    const { configuration } = cib;
    const isLastAddress = configuration.resources.length === 0 && isAddressAgent({ class: '', type: '', ...agent });
    return isLastAddress || clusterRecoveryClass(configuration) === 'stateless' ? 'stateless' : 'exclusive';
  }

  #machineOf(guest: string): string | undefined {
    const { nodes } = this.#context.cib.status;
    const mentions = this.#historiesOf(guest).flatMap(({ container, operations }) => [
      container,
      ...operations.map(({ other }) => other?.[machineName]),
    ]);
    return nodes.find(({ id, name = id }) => name === guest)?.other?.[machineName] ?? mentions.find(Boolean);
  }
}

export function mayBeActive({ operations }: ResourceHistory): boolean {
  const last = chronological(operations).findLast(describesState);
  return (
    last !== undefined && !(hasSucceeded(last) && (last.operation === 'stop' || last.exitCode === exit.notRunning))
  );
}

/** Before feature set 3.1.0, anonymous instances were recorded with a number too. */
const wasUnique = ({ operations }: ResourceHistory): boolean =>
  operations.some(({ featureSet = '0' }) => compareVersionTexts(featureSet, '3.1.0') >= 0);
