/**
 * What messaging must know of the cluster, and how that changes while it runs: its nodes (from the configuration of the
 * cluster), its keys (from a rotation), its links and timing (from the nodes' files). Each change ends in the engine
 * being configured anew with all of them as they are then.
 */
import type { Cib } from '@systole/cib';
import { invariant, NodeIds, type Result, unreachable } from '@systole/kernel';
import type { EngineEffect, KeyEffect, KeyRotation } from '@systole/messaging';
import type { CibFormat } from '../context/contract.ts';
import type { NodeConfiguration, MessagingPort, MessagingSetup } from '../context/node-start.ts';
import { allNames, messagingSetup } from '../messaging/messaging-setup.ts';
import type { Network, NetworkEffect } from '../network/network.ts';
import type { NodeContext } from './node-context.ts';
import type { Persistence } from './persistence.ts';

/** A changed link is looked at again. */
const lookTimer = 'network/look';

interface MessagingSettingsParts {
  readonly configuration: NodeConfiguration;
  readonly ids: NodeIds;
  readonly engine: MessagingPort;
  readonly keys: KeyRotation;
  readonly network: Network;
  readonly persistence: Persistence;
  /** As it was when this node last ran. */
  readonly format: CibFormat;
  /** What the engine wants at once when it is configured anew. */
  readonly take: (effect: EngineEffect) => void;
  /** The view that messages of the keys and the network are meant for. */
  readonly viewNumber: () => number | undefined;
}

export class MessagingSettings {
  readonly #parts: MessagingSettingsParts;
  readonly #context: NodeContext;
  #ids: NodeIds;
  /** Whom the node's file expects. */
  #expected: readonly string[];
  /** Of the stored CIB: a release that does not know it is not let in. */
  #format: CibFormat;

  constructor(parts: MessagingSettingsParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
    this.#ids = parts.ids;
    this.#expected = parts.configuration.nodes;
    this.#format = parts.format;
  }

  get ids(): NodeIds {
    return this.#ids;
  }

  /** Nodes that the configuration has gained (or lost) are listened to (or not) from now on. */
  knowNodes(cib: Cib): void {
    const { configuration, engine, take } = this.#parts;
    const { now, enqueue, report } = this.#context;
    const names = allNames({ ...configuration, nodes: this.#expected }, cib);
    if (names.length === this.#ids.names.length && names.every((name) => this.#ids.has(name))) return;
    const ids = NodeIds.of(names);
    if (!ids.ok) return report('node', 'error', 'nodes.refused', ids.error, {});
    const setup = this.#setup(names);
    if (!setup.ok) return report('node', 'error', 'nodes.refused', setup.error, {});
    this.#ids = ids.value;
    for (const effect of engine.reconfigure(setup.value, now())) take(effect);
    enqueue({ for: 'keys', input: { type: 'nodes', nodes: names } });
    enqueue({ for: 'network', input: { type: 'nodes', nodes: names } });
  }

  requireFormat(format: CibFormat): void {
    this.#format = format;
    this.#reconfigure();
  }

  fromKeys(effect: KeyEffect): void {
    const { emit, submit } = this.#context;
    switch (effect.type) {
      case 'send':
        submit({ envelope: { to: 'keys', message: effect.message }, service: 'agreed' }, this.#parts.viewNumber());
        break;
      case 'saveKeys':
        this.#parts.persistence.saveKeys(effect.ring);
        break;
      case 'useKeys':
        this.#reconfigure();
        break;
      case 'answer':
        emit(effect);
        break;
      case 'report':
        emit({ ...effect, subsystem: 'messaging' });
        break;
      default:
        unreachable(effect);
    }
  }

  fromNetwork(effect: NetworkEffect): void {
    const { enqueue, emit, submit, startTimer } = this.#context;
    switch (effect.type) {
      case 'send':
        submit({ envelope: { to: 'files', message: effect.message }, service: 'agreed' }, this.#parts.viewNumber());
        break;
      case 'changeFile':
      case 'answer':
        emit(effect);
        break;
      case 'reconfigure':
        this.#reconfigure();
        break;
      case 'expectNodes':
        this.#expected = effect.nodes;
        enqueue({ for: 'crm', input: effect });
        break;
      case 'lookAgain':
        startTimer(lookTimer, effect.delayMs, () => enqueue({ for: 'network', input: { type: 'look' } }));
        break;
      default:
        unreachable(effect);
    }
  }

  /** Keys, links or timing are others now. */
  #reconfigure(): void {
    const setup = this.#setup(this.#ids.names);
    invariant(setup.ok, 'other keys and links do not make the set of nodes wrong');
    const { engine, take } = this.#parts;
    for (const effect of engine.reconfigure(setup.value, this.#context.now())) take(effect);
  }

  /** As configured, with the keys, links and timing that are in use now. */
  #setup(names: readonly string[]): Result<MessagingSetup, string> {
    const { configuration, keys, network } = this.#parts;
    const messaging = { ...configuration.messaging, ...network.settings, keys: keys.keys };
    return messagingSetup({ ...configuration, messaging }, names, this.#format);
  }
}
