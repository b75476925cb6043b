/** Runs an experiment on paper, and tracks what really runs from the operations alone. */
import type { Decision, TransitionAction } from '@systole/pe';
import { Scenario } from '../../packages/pe/test/support/scenario.ts';
import type { Engine } from '../support/released-engine.ts';
import { location } from './generate.ts';
import { type Constraint, type Event, scriptOf, type Service, type Experiment, type World } from './model.ts';
import type { Circumstances } from './reference.ts';

export class PaperCluster implements Circumstances {
  readonly scenario: Scenario;
  readonly stopped = new Set<Service>();
  readonly failed = new Set<string>();
  constraints: readonly Constraint[];
  hasQuorum = true;
  readonly #experiment: Experiment;
  readonly #unavailable = new Map<string, 'power cut' | 'standby'>();
  readonly #broken = new Set<string>();
  /** By `MEMBER@NODE`: whether that copy is promoted. */
  readonly #running = new Map<string, boolean>();
  readonly #monitors = new Map<string, TransitionAction>();

  constructor(engine: Engine, experiment: Experiment) {
    this.#experiment = experiment;
    this.constraints = experiment.constraints;
    this.scenario = new Scenario(engine, experiment.nodes, this.script);
  }

  get script(): string {
    return scriptOf(this.#experiment, this.constraints, this.stopped);
  }

  get relations(): Circumstances['relations'] {
    return this.constraints.flatMap(({ relations }) => relations);
  }

  get availableNodes(): readonly string[] {
    return this.#experiment.nodes.filter((node) => !this.#unavailable.has(node));
  }

  get world(): World {
    const copiesOf = ({ members }: Service) =>
      this.#experiment.nodes.flatMap((node) => {
        const count = members.findLastIndex((member) => this.#running.has(`${member}@${node}`)) + 1;
        return count === 0
          ? []
          : [{ node, members: count, isPromoted: this.#running.get(`${members[0]}@${node}`) === true }];
      });
    return new Map(this.#experiment.services.map((service) => [service, copiesOf(service)]));
  }

  /** Returns false if the event is not possible now. */
  apply(event: Event): boolean {
    switch (event.type) {
      case 'power cut':
      case 'standby':
        return this.#takeAway(event.node, event.type);
      case 'return':
        return this.#bringBack(event.node);
      case 'crash':
      case 'broken':
        return this.#fail(event);
      case 'cleanup':
        return this.#cleanUp(event.service);
      case 'quorum loss':
        this.hasQuorum = false;
        this.scenario.inject({ hasQuorum: false });
        return true;
      case 'start':
        if (
          !this.stopped.delete(
            this.stopped.has(event.service) ? event.service : ([...this.stopped][0] ?? event.service),
          )
        )
          return false;
        break;
      case 'stop':
        this.stopped.add(event.service);
        break;
      case 'ban': {
        const [, text, ...relations] = location(event.service, undefined, event.node, -Infinity);
        const id = `ban${this.constraints.length}`;
        this.constraints = [...this.constraints, { id, text: `location ${id} ${text}`, relations }];
      }
    }
    this.scenario.replace(this.script);
    return true;
  }

  #takeAway(node: string, how: 'power cut' | 'standby'): boolean {
    if (this.#unavailable.has(node) || this.availableNodes.length === 1) return false;
    this.#unavailable.set(node, how);
    if (how === 'standby') this.scenario.setAttribute(node, 'standby', 'on');
    else this.scenario.inject({ nodesFailed: [node] });
    return true;
  }

  #bringBack(preferred: string): boolean {
    const node = this.#unavailable.has(preferred) ? preferred : [...this.#unavailable.keys()][0];
    if (node === undefined) return false;
    if (this.#unavailable.get(node) === 'standby') this.scenario.setAttribute(node, 'standby', 'off');
    else this.scenario.inject({ nodesUp: [node] });
    return this.#unavailable.delete(node);
  }

  #fail({ type, member, copy }: Extract<Event, { member: string }>): boolean {
    const copies = [...this.#running].filter(([key]) => key.startsWith(`${member}@`));
    // A promoted copy is the most interesting victim.
    const [key = ''] =
      (copy < 2 ? copies.find(([, isPromoted]) => isPromoted) : undefined) ?? copies[copy % copies.length] ?? [];
    const monitor = this.#monitors.get(key);
    if (monitor === undefined) return false;
    if (type === 'broken') this.#broken.add(key);
    if (type === 'broken' || this.#experiment.hasThreshold || this.#experiment.isSelfHealing) this.failed.add(key);
    this.scenario.complete(monitor, 1);
    return true;
  }

  /** Repairs a service, and makes the cluster forget that it failed. */
  #cleanUp({ members }: Service): boolean {
    const keys = [...this.failed].filter((key) => members.includes(key.split('@')[0] ?? '') && !this.#running.has(key));
    for (const key of keys) {
      const [member = '', node = ''] = key.split('@');
      this.failed.delete(key);
      this.#broken.delete(key);
      this.scenario.erase(node, member).editNode(node, ({ transientAttributes }) => ({
        transientAttributes: transientAttributes.map(({ pairs }) => ({
          pairs: pairs.filter(({ name = '' }) => !name.includes(`-${member}#`)),
        })),
      }));
    }
    return keys.length > 0;
  }

  /** The real actions of a plan, in an order in which they can run. */
  static sequenceOf({ transition: { actions, orderings } }: Decision): readonly TransitionAction[] {
    const waits = actions.map((_, index) => orderings.filter(([, later]) => later === index).length);
    const ready = [...actions.keys()].filter((index) => waits[index] === 0);
    for (const index of ready)
      for (const [first, later] of orderings)
        if (first === index && (waits[later] = (waits[later] ?? 0) - 1) === 0) ready.push(later);
    return ready.flatMap((index) => actions[index] ?? []).filter(({ kind }) => kind !== 'pseudo');
  }

  /** Returns false if the action has failed. The clock stands still, so that no backoff or timeout expires. */
  execute(action: TransitionAction): boolean {
    const { resource = '', node = '', operation, kind } = action;
    const key = `${resource}@${node}`;
    const fails = (operation === 'start' || operation === 'migrate_from') && this.#broken.has(key);
    const isProbe = operation === 'monitor' && (action.intervalMs ?? 0) === 0;
    const found = this.#running.has(key) ? (this.#running.get(key) === true ? 8 : 0) : undefined;
    const { now } = this.scenario;
    this.scenario.complete(action, fails ? 1 : isProbe ? found : undefined).now = now;
    if (fails) this.failed.add(key);
    if (operation === 'monitor' && !isProbe) this.#monitors.set(key, action);
    if (kind === 'fence')
      for (const one of this.#running.keys()) if (one.endsWith(`@${node}`)) this.#running.delete(one);
    if (operation === 'stop' || operation === 'migrate_to') this.#running.delete(key);
    if (['start', 'migrate_from', 'promote', 'demote'].includes(operation)) {
      this.#running.set(key, operation === 'promote');
      const score =
        (this.#experiment.promotionScores[this.#experiment.nodes.indexOf(node)] ?? 0) +
        (operation === 'promote' ? this.#experiment.primaryBonus : 0);
      if (!fails && resource.startsWith('db')) this.scenario.setAttribute(node, `master-${resource}`, String(score));
    }
    return !fails;
  }
}
