/** Runs an experiment on paper, and tracks what really runs from the operations alone. */
import { healthCheckMeta, healthName } from '@systole/cib';
import type { Decision, TransitionAction } from '@systole/pe';
import { Scenario } from '../../packages/pe/test/support/scenario.ts';
import type { Engine } from '../support/released-engine.ts';
import { constraintOf, location } from './generate.ts';
import {
  type Constraint,
  type Copy,
  type Event,
  type Failure,
  scriptOf,
  type Service,
  type Experiment,
  type World,
} from './model.ts';
import { type Circumstances, holds } from './reference.ts';

/** The engine recognizes the constraint of `resource move` by this name. */
const moveId = ({ id }: Service): string => `cli-prefer-${id}`;

export class PaperCluster implements Circumstances {
  readonly scenario: Scenario;
  readonly stopped = new Set<Service>();
  readonly inMaintenance = new Set<Service>();
  readonly failed = new Set<string>();
  /** The faults that last, by `MEMBER@NODE`. */
  readonly faults = new Map<string, 'broken' | 'sick'>();
  constraints: readonly Constraint[];
  hasQuorum = true;
  /** The node that has returned last. */
  returned = '';
  readonly #experiment: Experiment;
  readonly #unavailable = new Map<string, 'power cut' | 'standby'>();
  /** The running copies whose health check has not passed since their start. */
  readonly #unhealthy = new Set<string>();
  /** By `MEMBER@NODE`: whether that copy is promoted. */
  readonly #running = new Map<string, boolean>();
  readonly #monitors = new Map<string, TransitionAction>();

  constructor(engine: Engine, experiment: Experiment) {
    this.#experiment = experiment;
    this.constraints = experiment.constraints;
    this.scenario = new Scenario(engine, experiment.nodes, this.script);
  }

  get script(): string {
    return scriptOf(this.#experiment, this.constraints, this);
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
      case 'sick':
        return this.#fail(event);
      case 'wait':
        return true;
      case 'faults end':
        return this.#endFaults();
      case 'maintenance':
        this.inMaintenance.add(event.service);
        break;
      case 'end maintenance':
        if (this.inMaintenance.size === 0) return false;
        this.inMaintenance.clear();
        break;
      case 'move': {
        const { service, node } = event;
        if (service.kind === 'clone' || !this.availableNodes.includes(node)) return false;
        const role = service.kind === 'promotable' ? 'Promoted' : undefined;
        this.constraints = [
          ...this.#without(service),
          constraintOf(moveId(service), location(service, role, node, Infinity)),
        ];
        break;
      }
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
        const ban = location(event.service, undefined, event.node, -Infinity);
        this.constraints = [...this.constraints, constraintOf(`ban${this.constraints.length}`, ban)];
      }
    }
    this.scenario.replace(this.script);
    return true;
  }

  /** Whether a copy of the service is disabled, has failed, is on a node that it may not use, or has been moved. */
  mayHaveToLeave(service: Service, world = this.world): boolean {
    const isMoved = this.constraints.some(({ id }) => id === moveId(service));
    const isBanned = this.relations.some(
      (one) => one.kind === 'location' && one.service === service && !holds(world, one),
    );
    const cannotStay = ({ node }: Copy): boolean =>
      !this.availableNodes.includes(node) || service.members.some((member) => this.failed.has(`${member}@${node}`));
    return isMoved || isBanned || this.stopped.has(service) || world.get(service)?.some(cannotStay) === true;
  }

  /** As the DC does, removes the constraint of a move, unless the service would then move again. */
  finishMove(service: Service): void {
    const kept = this.constraints;
    this.constraints = this.#without(service);
    const actions = PaperCluster.sequenceOf(this.scenario.replace(this.script).decide());
    if (actions.some(({ operation }) => ['stop', 'demote', 'migrate_to'].includes(operation))) this.constraints = kept;
    this.scenario.replace(this.script);
  }

  #without(moved: Service): readonly Constraint[] {
    return this.constraints.filter(({ id }) => id !== moveId(moved));
  }

  /** Each recorded operation is a second later than the previous one, so the records get ahead of the clock. */
  get recordedUntil(): number {
    const records = this.scenario.cib.status.nodes.flatMap(({ history }) => history.flatMap((one) => one.operations));
    return Math.max(this.scenario.now, ...records.map(({ lastChange = 0 }) => lastChange * 1000));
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
    this.returned = node;
    return this.#unavailable.delete(node);
  }

  #fail({ type, member, copy, isEverywhere = false }: Failure): boolean {
    const { nodes, hasThreshold, isSelfHealing } = this.#experiment;
    const copies = [...this.#running].filter(([key]) => key.startsWith(`${member}@`));
    // A promoted copy is the most interesting victim.
    const victim = (copy < 2 ? copies.find(([, isPromoted]) => isPromoted) : undefined) ?? copies[copy % copies.length];
    const keys = isEverywhere ? nodes.map((node) => `${member}@${node}`) : [victim?.[0] ?? ''];
    const monitored = keys.filter((key) => this.#running.has(key) && this.#monitors.has(key));
    if (monitored.length === 0 || (type === 'sick' && keys.some((key) => this.faults.has(key)))) return false;
    if (type !== 'crash') for (const key of keys) this.faults.set(key, type);
    for (const key of monitored) {
      const monitor = this.#monitors.get(key);
      if (type !== 'crash' || hasThreshold || isSelfHealing) this.failed.add(key);
      if (monitor !== undefined) this.scenario.complete(monitor, 1);
    }
    return true;
  }

  #endFaults(): boolean {
    this.faults.clear();
    for (const key of this.#unhealthy) {
      const monitor = this.#monitors.get(key);
      if (monitor === undefined) continue;
      this.#unhealthy.delete(key);
      this.scenario.complete(monitor);
      this.#markHealth(monitor);
    }
    return this.failed.size > 0;
  }

  /** Repairs a service, and makes the cluster forget that it failed. */
  #cleanUp({ members }: Service): boolean {
    const keys = [...this.failed].filter((key) => members.includes(key.split('@')[0] ?? '') && !this.#running.has(key));
    for (const key of keys) {
      const [member = '', node = ''] = key.split('@');
      this.failed.delete(key);
      this.faults.delete(key);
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
    const { resource = '', node = '', operation, kind, meta } = action;
    const key = `${resource}@${node}`;
    const fault = operation === 'start' || operation === 'migrate_from' ? this.faults.get(key) : undefined;
    const isProbe = operation === 'monitor' && (action.intervalMs ?? 0) === 0;
    const found = this.#running.has(key) ? (this.#running.get(key) === true ? 8 : 0) : undefined;
    const { now } = this.scenario;
    this.scenario.complete(action, fault === undefined ? (isProbe ? found : undefined) : 1);
    if (fault !== undefined) this.failed.add(key);
    // The start counts as a failure, but the service keeps running.
    if (fault === 'sick' && meta[healthCheckMeta.keepsRunning] === 'true') {
      this.#unhealthy.add(key);
      this.scenario
        .complete(action)
        .editRecords(node, resource, ({ id }) =>
          id.endsWith('_last_failure_0') ? { other: { [healthName]: 'not-ready' } } : {},
        );
    }
    this.scenario.now = now;
    if (operation === 'monitor' && !isProbe) this.#monitors.set(key, action);
    if (operation === 'cancel' && this.#monitors.get(key)?.intervalMs === action.intervalMs) this.#monitors.delete(key);
    if (kind === 'fence') for (const one of this.#running.keys()) if (one.endsWith(`@${node}`)) this.#end(one);
    if (operation === 'stop' || operation === 'migrate_to') this.#end(key);
    if (this.#unhealthy.has(key)) this.#markHealth(action);
    if (['start', 'migrate_from', 'promote', 'demote'].includes(operation)) {
      this.#running.set(key, operation === 'promote');
      if (fault === undefined || this.#unhealthy.has(key)) this.#publishScore(action);
    }
    return fault === undefined;
  }

  #end(key: string): void {
    this.#running.delete(key);
    this.#unhealthy.delete(key);
  }

  /** The executor marks the successful operations of an unhealthy copy. */
  #markHealth({ node = '', resource = '' }: TransitionAction): void {
    const other = this.#unhealthy.has(`${resource}@${node}`) ? { [healthName]: 'unhealthy' } : {};
    this.scenario.editRecords(node, resource, ({ id }) => (id.endsWith('_last_failure_0') ? {} : { other }));
  }

  #publishScore({ node = '', resource = '', operation }: TransitionAction): void {
    const { services, nodes, promotionScores, primaryBonus } = this.#experiment;
    if (!services.some(({ kind, members }) => kind === 'promotable' && members.includes(resource))) return;
    const score = (promotionScores[nodes.indexOf(node)] ?? 0) + (operation === 'promote' ? primaryBonus : 0);
    this.scenario.setAttribute(node, `master-${resource}`, String(score));
  }
}
