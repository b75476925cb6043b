/**
 * Applies runtime changes to messaging's settings: nodes (from the CIB), keys (from a rotation), and links, timing
 * and quorum settings (from the configuration files). Every change reconfigures the engine with the current value of all of them.
 */
import type { Cib } from '@systole/cib';
import { nodeIdOf, NodeIds, type Result, unreachable } from '@systole/kernel';
import type { EngineEffect, KeyEffect, KeyRotation } from '@systole/messaging';
import type { NodeConfiguration, MessagingPort, MessagingSetup } from '../context/node-start.ts';
import { allNames, forAnySize, messagingSetup } from '../messaging/messaging-setup.ts';
import type { Network, NetworkEffect } from '../network/network.ts';
import type { NodeContext } from './node-context.ts';
import type { Persistence } from './persistence.ts';

interface MessagingSettingsParts {
  readonly configuration: NodeConfiguration;
  readonly ids: NodeIds;
  readonly engine: MessagingPort;
  readonly keys: KeyRotation;
  readonly network: Network;
  readonly persistence: Persistence;
  readonly cib: () => Cib;
  /** Routes the engine's immediate effects after a reconfiguration. */
  readonly take: (effect: EngineEffect) => void;
  /** The view to which key and network messages are restricted. */
  readonly viewNumber: () => number | undefined;
}

export class MessagingSettings {
  readonly #parts: MessagingSettingsParts;
  readonly #context: NodeContext;
  #ids: NodeIds;
  /** The nodes listed in the newest known settings. */
  #expected: readonly string[];
  /** The members of a quorate view that this node knows neither from its settings nor from its CIB. */
  #unlisted: readonly string[] = [];

  constructor(parts: MessagingSettingsParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
    this.#ids = parts.ids;
    this.#expected = parts.configuration.nodes;
  }

  get ids(): NodeIds {
    return this.#ids;
  }

  /** Updates the nodes that messaging accepts after nodes were added to or removed from the CIB. */
  knowNodes(cib: Cib): void {
    this.#unlisted = [];
    this.#accept(cib);
  }

  #accept(cib: Cib): void {
    const { configuration, engine, take } = this.#parts;
    const { now, enqueue, report } = this.#context;
    const names = allNames({ ...configuration, nodes: [...this.#expected, ...this.#unlisted] }, cib);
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
    const { network, persistence } = this.#parts;
    persistence.awaitSettings(network.quorum.device !== undefined && network.isCatchingUp);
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
      case 'sendUnordered':
        enqueue({ for: 'messaging', input: { type: 'unreliable', to: nodeIdOf(effect.to), body: effect.body } });
        break;
      case 'report':
        emit({ ...effect, subsystem: 'node' });
        break;
      case 'expectNodes':
        this.#expected = effect.nodes;
        this.#accept(this.#parts.cib());
        enqueue({ for: 'crm', input: effect });
        break;
      case 'acceptNodes':
        this.#expected = [...new Set([...this.#expected, ...effect.nodes])];
        this.#accept(this.#parts.cib());
        break;
      case 'acceptUnlisted':
        this.#unlisted = effect.nodes;
        this.#accept(this.#parts.cib());
        break;
      case 'startTimer': {
        const { timer, delayMs } = effect;
        startTimer(`network/${timer}`, delayMs, () => enqueue({ for: 'network', input: { type: timer } }));
        break;
      }
      default:
        unreachable(effect);
    }
  }

  /** Applies changed keys, links, timing or quorum settings. */
  #reconfigure(): void {
    const setup = this.#setup(this.#ids.names);
    // The nodes may have changed since new quorum settings were checked. The engine then keeps its previous settings.
    if (!setup.ok) return this.#context.report('node', 'error', 'nodes.refused', setup.error, {});
    const { engine, take } = this.#parts;
    for (const effect of engine.reconfigure(setup.value, this.#context.now())) take(effect);
  }

  /** The configured setup with the keys, links and timing that are currently in effect. */
  #setup(names: readonly string[]): Result<MessagingSetup, string> {
    const { configuration, keys, network } = this.#parts;
    const messaging = { ...configuration.messaging, ...network.settings, keys: keys.keys };
    return messagingSetup({ ...configuration, messaging, quorum: forAnySize(network.quorum) }, names);
  }
}
