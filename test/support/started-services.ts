/**
 * A cluster without time or network, for tests of configuration changes to running resources. The policy engine plans,
 * the controller's rules maintain the status, and a real executor on each node runs agents that are functions.
 *
 * A service is identified by its agent, its instance name and its parameter `p`, so a stop with different values leaves
 * it running. For the agent `Address`, `p` alone identifies it.
 */
import { type Cib, type Configuration, emptyCib, importCib } from '@systole/cib';
import { epoch, type Instant, type StartProcess } from '@systole/kernel';
import { LocalResourceManager, type LrmEffect, type LrmInput, type SavedResource } from '@systole/lrm';
import type { TransitionAction } from '@systole/pe';
import { standardPlaces } from '@systole/ra';
import { applyDepartures, applyMessage } from '../../packages/crm/src/replication/apply-message.ts';
import type { ControllerMessage, Perform } from '../../packages/crm/src/contract/messages.ts';
import { parseCommand } from '../../packages/crm/src/member/parse-command.ts';
import { historyName } from '../../packages/crm/src/contract/transition-action.ts';
import { failureAttributes } from '../../packages/crm/src/status/operations.ts';
import { schedule } from './engine.ts';

const description = `<resource-agent name="x"><version>1.1</version><parameters><parameter name="p" unique="1"/>
<parameter name="q" reloadable="1"/></parameters><actions><action name="reload-agent"/></actions></resource-agent>`;

const noon = Date.UTC(2026, 6, 1, 12);

/** The exit codes that agents should return, by `RESOURCE OPERATION`. */
export type Conduct = ReadonlyMap<string, number>;

class Machine {
  readonly name: string;
  /** The running services, as `AGENT INSTANCE p=VALUE`, each with the value of its reloadable parameter. */
  readonly services = new Map<string, string>();
  readonly #promoted = new Set<string>();
  readonly disk = new Map<string, SavedResource>();
  readonly timers = new Set<string>();
  readonly #cluster: StartedServices;
  #lrm: LocalResourceManager;

  constructor(name: string, cluster: StartedServices) {
    this.name = name;
    this.#cluster = cluster;
    this.#lrm = this.#newRun();
  }

  #newRun(): LocalResourceManager {
    return new LocalResourceManager({
      node: this.name,
      nodeId: this.name,
      places: standardPlaces({ ra: '/opt/ra', stonith: '/opt/stonith' }),
      firstExisting: (paths) =>
        paths.find((path) => ![...this.#cluster.missing].some((agent) => path.endsWith(`/${agent}`))),
      probesAtOnce: 4,
      wallClock: () => epoch(noon),
    });
  }

  /** Simulates a daemon crash and a restart from its saved state. */
  restart(): void {
    this.#lrm = this.#newRun();
    this.timers.clear();
    this.give({ type: 'restore', saved: [...this.disk.values()], survivors: [], hasRebooted: false });
    const history = this.#lrm.history();
    this.#cluster.apply(this.name, { type: 'join', incarnation: 1, history, attributes: {} });
  }

  /** Runs every recurring operation once. */
  tick(): void {
    const due = [...this.timers];
    for (const id of due) if (this.timers.delete(id)) this.give({ type: 'timerExpired', id });
  }

  give(first: LrmInput): void {
    const inputs = [first];
    for (let input = inputs.shift(); input !== undefined; input = inputs.shift()) {
      for (const effect of this.#lrm.step(input, 0 as Instant)) inputs.push(...this.#carryOut(effect));
    }
  }

  #carryOut(effect: LrmEffect): readonly LrmInput[] {
    switch (effect.type) {
      case 'startProcess': {
        const ended = {
          type: 'processEnded',
          id: effect.id,
          stderr: '',
          startedAt: epoch(noon),
          durationMs: 1,
        } as const;
        if (effect.argv[1] === 'meta-data')
          return [{ ...ended, outcome: { type: 'exited', code: 0 }, stdout: description }];
        return [{ ...ended, outcome: { type: 'exited', code: this.#run(effect) }, stdout: '' }];
      }
      case 'readSecrets': {
        const secret = this.#cluster.secretOf(effect.resource.replace(/:\d+$/, ''));
        const values = secret === undefined ? {} : Object.fromEntries(effect.names.map((name) => [name, secret]));
        const outcome =
          secret !== undefined ? ({ type: 'read', values } as const) : ({ type: 'failed', message: 'gone' } as const);
        return [{ type: 'secretsRead', id: effect.id, outcome }];
      }
      case 'saveHistory':
        if (effect.saved === undefined) this.disk.delete(effect.resource);
        else this.disk.set(effect.resource, JSON.parse(JSON.stringify(effect.saved)) as SavedResource);
        return [];
      case 'startTimer':
        this.timers.add(effect.id);
        return [];
      case 'stopTimer':
        this.timers.delete(effect.id);
        return [];
      case 'operationEnded': {
        const { isRecurring: _recurring, output: _output, ...result } = effect;
        this.#cluster.apply(this.name, { ...result, type: 'result' });
        this.#cluster.ended.set(effect.operationId, effect.hasSucceeded);
        return [];
      }
      case 'operationCancelled': {
        const { operationId = '', resource, removed } = effect;
        this.#cluster.apply(this.name, { type: 'cancelled', operationId, resource, removed });
        this.#cluster.ended.set(operationId, true);
        return [];
      }
      case 'historyForgotten': {
        const { operationId = '', resource } = effect;
        if (operationId !== '') this.#cluster.apply(this.name, { type: 'forgotten', operationId, resource });
        this.#cluster.ended.set(operationId, true);
        return [];
      }
      default:
        return [];
    }
  }

  #run({ argv, environment }: StartProcess): number {
    const operation = argv[1] ?? '';
    const agent = argv[0]?.split('/').slice(-2).join(':') ?? '';
    const instance = environment['OCF_RESOURCE_INSTANCE'] ?? '';
    const { OCF_RESKEY_p: p = '', OCF_RESKEY_q: q = '' } = environment;
    const key = agent.endsWith(':Address') ? `p=${p}` : `${agent} ${instance} p=${p}`;
    this.#cluster.calls.push(`${this.name} ${operation} ${key}`);
    const told = this.#cluster.conduct.get(`${instance} ${operation}`);
    if (told !== undefined) return told;
    switch (operation) {
      case 'start':
        if (p === '') return 6;
        this.#cluster.started(`${this.name} ${key}`, p);
        this.services.set(key, q);
        return 0;
      case 'stop':
        this.services.delete(key);
        this.#promoted.delete(key);
        return 0;
      case 'reload-agent':
        if (!this.services.has(key)) return 7;
        this.services.set(key, q);
        return 0;
      case 'monitor':
        return this.services.has(key) ? (this.#promoted.has(key) ? 8 : 0) : 7;
      case 'promote':
        this.#promoted.add(key);
        return 0;
      case 'demote':
        this.#promoted.delete(key);
        return 0;
      case 'migrate_to': {
        const target = environment['OCF_RESKEY_CRM_meta_migrate_target'] ?? '';
        this.#cluster.machine(target).services.set(key, q);
        this.services.delete(key);
        return 0;
      }
      case 'migrate_from':
        return this.services.has(key) ? 0 : 1;
      default:
        return 0;
    }
  }
}

export class StartedServices {
  readonly machines: readonly Machine[];
  readonly calls: string[] = [];
  readonly ended = new Map<string, boolean>();
  /** The agents whose files have been removed. */
  readonly missing = new Set<string>();
  conduct: Conduct = new Map();
  cib: Cib;
  #transitions = 0;

  constructor(nodes: readonly string[] = ['n1', 'n2', 'n3']) {
    this.cib = { ...emptyCib, header: { ...emptyCib.header, hasQuorum: true } };
    this.machines = nodes.map((name) => new Machine(name, this));
    this.configure('');
    for (const name of nodes) this.apply(name, { type: 'join', incarnation: 1, history: [], attributes: {} });
  }

  machine(name: string): Machine {
    const found = this.machines.find((machine) => machine.name === name);
    if (found === undefined) throw new Error(`no machine ${name}`);
    return found;
  }

  /** Loads a configuration from the XML of its resources. */
  configure(resources: string, constraints = '', options: Readonly<Record<string, string>> = {}): void {
    const all = { 'fencing-enabled': 'false', ...options };
    const pairs = Object.entries(all).map(
      ([name, value]) => `<nvpair id="o-${name}" name="${name}" value="${value}"/>`,
    );
    const nodes = this.machines.map(({ name }) => `<node id="${name}" uname="${name}"/>`);
    const imported = importCib(`<cib validate-with="pacemaker-3.9"><configuration><crm_config>
<cluster_property_set id="o">${pairs.join('')}</cluster_property_set></crm_config><nodes>${nodes.join('')}</nodes>
<resources>${resources}</resources><constraints>${constraints}</constraints></configuration><status/></cib>`);
    if (!imported.ok) throw new Error(imported.error.message);
    const configuration: Configuration = imported.value.cib.configuration;
    this.cib = { ...this.cib, configuration };
  }

  apply(from: string, message: ControllerMessage): void {
    const applied = applyMessage(this.cib, from, message);
    if (!applied.ok) throw new Error('a message was refused');
    this.cib = applied.value.cib;
    for (const { node, resource } of applied.value.forgotten)
      this.machine(node).give({ type: 'forget', resource, looksAfterwards: true });
  }

  /** Shuts a node's daemon down gracefully. Unmanaged resources keep running. */
  leave(node: string): void {
    ({ cib: this.cib } = applyDepartures(this.cib, [{ name: node, incarnation: 1, cause: 'left' }]));
  }

  /** Sets the promotion scores of a resource. */
  score(resource: string, scores: Readonly<Record<string, number>>): void {
    for (const [node, score] of Object.entries(scores)) {
      this.apply(node, { type: 'attributes', node, values: { [`master-${resource}`]: String(score) } });
    }
  }

  refresh(resource?: string): void {
    this.apply('n1', { type: 'cleaned', isWhole: true, ...(resource === undefined ? {} : { resource }) });
  }

  /**
   * Runs transitions until the cluster is idle, with one round of monitors in between. Returns the number of
   * transitions.
   */
  settle(transitionsMax = 12): number {
    for (let count = 0; count < transitionsMax; count += 1) {
      if (this.#transition()) continue;
      for (const machine of this.machines) machine.tick();
      if (!this.#transition()) return count;
    }
    throw new Error(`the cluster does not become idle:\n${this.calls.slice(-40).join('\n')}`);
  }

  /** Starts a transition and aborts it after `actionsMax` actions. */
  begin(actionsMax: number): void {
    this.#transition(actionsMax);
  }

  /**
   * Runs one transition in dependency order, and stops at the first failure. Returns false if there was nothing to do.
   */
  #transition(actionsMax = Number.POSITIVE_INFINITY): boolean {
    const { transition } = schedule(this.cib, { now: noon });
    const { actions, orderings } = transition;
    this.#transitions += 1;
    const left = new Set(actions.keys());
    while (left.size > 0 && actions.length - left.size < actionsMax) {
      const next = [...left].find((index) => !orderings.some(([first, then]) => then === index && left.has(first)));
      if (next === undefined) throw new Error('the graph has a cycle');
      left.delete(next);
      if (!this.#act(actions[next] as TransitionAction, next)) break;
    }
    return actions.length > 0;
  }

  #act(action: TransitionAction, index: number): boolean {
    const { node = '', kind } = action;
    if (kind === 'pseudo') return true;
    const operationId = `${this.#transitions}.${index}`;
    if (action.operation === 'clear_failcount') {
      const resource = historyName(action);
      const values = Object.fromEntries(failureAttributes(this.cib, node, { resource }).map((name) => [name, null]));
      this.apply(node, { type: 'attributes', node, values, operationId, failuresOf: resource });
      return true;
    }
    if (kind === 'fence') throw new Error(`${node} is to be fenced: ${action.reason}`);
    const transitionKey = `${index}:${this.#transitions}:${action.expectedExitCode ?? 0}:t`;
    const message: Perform = { type: 'perform', to: node, operationId, transitionKey, action };
    this.apply(node, message);
    const order = parseCommand(message, undefined);
    if (order.type === 'leave' || order.type === 'refused') throw new Error(`${order.type} ${action.key}`);
    this.machine(node).give(order.type === 'forget' ? { ...order, looksAfterwards: true } : order);
    const hasSucceeded = this.ended.get(operationId);
    if (hasSucceeded === undefined) throw new Error(`${action.key} on ${node} never returned a result`);
    return hasSucceeded;
  }

  /** The secret value that the nodes store for a resource's `lrm://` parameters. */
  secretOf: (resource: string) => string | undefined = () => undefined;

  /** Called when a service starts, so that a test can check for another one with the same value. */
  started: (what: string, value: string) => void = () => undefined;

  /** The services that really run on all machines, whatever the cluster reports. */
  get runningServices(): readonly string[] {
    return this.machines
      .flatMap(({ name, services }) => [...services.keys()].map((key) => `${name} ${key}`))
      .toSorted();
  }
}
