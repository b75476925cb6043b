/**
 * Connects several controllers without the messaging layer. The test dictates views and quorum, and every message is
 * delivered to all members of the view in the order in which it was sent.
 */
import { type Cib, cibDigest, type ReplicaState } from '@systole/cib';
import { epoch, instant, type Report, seededRandom } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';
import { type Answer, Controller, type CrmEffect, type CrmInput, type DepartedMember } from '../src/index.ts';
import type { CrmOptions } from '../src/contract/contract.ts';
import type { ControllerMessage } from '../src/contract/messages.ts';

export type Effect<Type extends CrmEffect['type']> = Extract<CrmEffect, { type: Type }>;

interface Node {
  readonly name: string;
  readonly incarnation: number;
  readonly controller: Controller;
  readonly effects: CrmEffect[];
}

interface QueuedMessage {
  readonly from: string;
  readonly effect: Effect<'send'>;
  readonly view: number;
}

export class Bus {
  readonly nodes = new Map<string, Node>();
  /** The policy engine's result. The default is an empty transition. */
  plan: (cib: Cib) => Transition = () => transition([]);
  /** If set, the policy engine fails with this message. */
  planFailure: string | undefined;
  now = 0;
  #order: QueuedMessage[] = [];
  #view = { number: 0, members: [] as readonly string[] };
  #sequence = 0;
  #incarnation = 0;
  /** The number of each node's last view. */
  readonly #came = new Map<string, number>();

  /** Starts a node that runs nothing, optionally with a saved CIB. */
  add(...[name, ...rest]: Parameters<Bus['addProbing']>): void {
    this.addProbing(name, ...rest);
    this.give(name, { type: 'lrmReady', history: [] });
  }

  /** Starts a node that has yet to find out what it runs. */
  addProbing(
    name: string,
    saved?: { readonly state: ReplicaState; readonly lineage: number },
    options: Partial<CrmOptions> = {},
  ): void {
    this.#incarnation += 1;
    const controller = new Controller({
      self: name,
      incarnation: this.#incarnation,
      expectedNodes: [],
      // There is no fencer to report that a lost node is off.
      initialGraceMs: 0,
      random: seededRandom(7),
      wallClock: () => epoch(1_700_000_000_000 + this.now),
      ...(saved === undefined ? {} : { saved }),
      now: instant(this.now),
      ...options,
    });
    this.nodes.set(name, { name, incarnation: this.#incarnation, controller, effects: [] });
    this.#came.delete(name);
  }

  node(name: string): Node {
    const node = this.nodes.get(name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  cib(name: string): Cib {
    return this.node(name).controller.cib;
  }

  members(names: readonly string[]): readonly { readonly name: string; readonly incarnation: number }[] {
    return names.map((name) => ({ name, incarnation: this.node(name).incarnation }));
  }

  /**
   * Installs and activates a view on all its members. `cause` is the departure cause of the missing nodes. With
   * `missedBy`, the view ends before those members activate it, and before any message is delivered.
   */
  view(
    names: readonly string[],
    options: {
      readonly cause?: string;
      readonly quorum?: 'held' | 'lost';
      readonly missedBy?: readonly string[];
    } = {},
  ): void {
    const { cause = 'lost', quorum = 'held', missedBy } = options;
    const before = this.#view;
    this.#order = this.#order.filter((message) => {
      this.give(message.from, { type: 'rejected', messageId: message.effect.messageId, reason: 'viewEnded' });
      return false;
    });
    this.#view = { number: before.number + 1, members: names };
    this.#sequence = 0;
    for (const name of names) {
      const wasMember = before.members.includes(name) && this.#came.get(name) === before.number;
      const companions = wasMember ? names.filter((other) => this.#came.get(other) === before.number) : [name];
      const departed: DepartedMember[] = wasMember
        ? before.members
            .filter((other) => !names.includes(other))
            .map((other) => ({ name: other, incarnation: this.node(other).incarnation, cause }))
        : [];
      this.give(name, { type: 'viewEnding', survivors: companions });
      this.give(name, { type: 'viewInstalled', number: this.#view.number, members: this.members(names), departed });
    }
    for (const name of names) this.#came.set(name, this.#view.number);
    for (const name of names) {
      if (missedBy?.includes(name) === true) continue;
      this.give(name, { type: 'viewActive' });
      this.give(name, { type: 'quorum', state: quorum, reason: 'as the test says' });
    }
    if (missedBy === undefined) this.run();
  }

  /** Passes one input to one node, and queues the messages that it sends. */
  give(name: string, input: CrmInput): void {
    const node = this.node(name);
    for (const effect of node.controller.step(input, instant(this.now))) {
      node.effects.push(effect);
      if (effect.type === 'send') this.#order.push({ from: name, effect, view: this.#view.number });
    }
  }

  /** Queues a message that no controller has sent. */
  say(from: string, message: unknown): void {
    const effect = { type: 'send', messageId: -1, service: 'agreed', message: message as ControllerMessage } as const;
    this.#order.push({ from, effect, view: this.#view.number });
  }

  /** Delivers messages and answers scheduling requests until none are left. */
  run(): void {
    for (let turns = 0; turns < 1000; turns++) {
      const message = this.#order.shift();
      if (message !== undefined) {
        this.#deliver(message);
        continue;
      }
      if (!this.answerSchedules()) return;
    }
    throw new Error('the controllers never become idle');
  }

  /** Delivers the next message transitionally, and only to these members. */
  deliverOnlyTo(names: readonly string[]): void {
    const message = this.#order.shift();
    if (message === undefined) throw new Error('no message is queued');
    this.#deliver(message, names);
  }

  /** Drops all queued messages without rejecting them, and returns their ids. */
  loseOrder(): readonly number[] {
    return this.#order.splice(0).map(({ effect }) => effect.messageId);
  }

  /** Delivers the next message, without answering scheduling requests. */
  deliverOne(): void {
    const message = this.#order.shift();
    if (message === undefined) throw new Error('no message is queued');
    this.#deliver(message);
  }

  /** Delivers all messages, without answering scheduling requests. */
  deliverAll(): void {
    while (this.#order.length > 0) this.deliverOne();
  }

  #deliver({ from, effect }: QueuedMessage, only?: readonly string[]): void {
    this.#sequence += 1;
    for (const name of only ?? this.#view.members) {
      this.give(name, {
        type: 'delivered',
        from,
        position: { view: this.#view.number, sequence: this.#sequence },
        isTransitional: only !== undefined,
        message: this.#asSent(from, effect.message),
        ...(name === from ? { messageId: effect.messageId } : {}),
      });
    }
  }

  /** Feature set overrides, to simulate members of other releases. */
  readonly features = new Map<string, number>();

  #asSent(from: string, message: ControllerMessage): unknown {
    const sent = JSON.parse(JSON.stringify(message)) as ControllerMessage | null; // the fuzzer sends anything
    const featureSet = this.features.get(from);
    return sent?.type === 'hello' && featureSet !== undefined ? { ...sent, featureSet } : sent;
  }

  readonly #answered = new Set<CrmEffect>();

  /** Answers one scheduling request. Returns false if there is none. */
  answerSchedules(): boolean {
    for (const { name, effects } of this.nodes.values()) {
      const asked = effects.findLast((effect) => effect.type === 'schedule');
      if (asked?.type !== 'schedule' || this.#answered.has(asked) || !this.#view.members.includes(name)) continue;
      this.#answered.add(asked);
      const outcome =
        this.planFailure === undefined
          ? ({ type: 'transition', transition: this.plan(asked.cib) } as const)
          : ({ type: 'failed', message: this.planFailure } as const);
      this.give(name, { type: 'scheduled', scheduleId: asked.scheduleId, outcome });
      return true;
    }
    return false;
  }

  effects<Type extends CrmEffect['type']>(name: string, type: Type): readonly Effect<Type>[] {
    return this.node(name).effects.filter((effect): effect is Effect<Type> => effect.type === type);
  }

  answer(name: string, requestId: string): Answer | undefined {
    return this.effects(name, 'answer').find((effect) => effect.requestId === requestId)?.answer;
  }

  reports(name: string, event: string): readonly Report[] {
    return this.effects(name, 'report').filter((one) => one.event === event);
  }

  /** True if the oldest transition with operations in flight is no longer the current one. */
  wasAborted(dc: string): boolean {
    const { records, current } = this.node(dc).controller.transitions;
    const unfinished = records.find(({ endedAt }) => endedAt === undefined);
    if (unfinished === undefined) throw new Error(`${dc} has no unfinished transition`);
    return unfinished.id !== current?.id;
  }

  /** The distinct CIB digests of these nodes: exactly one if their replicas are equal. */
  digests(names: readonly string[]): ReadonlySet<string> {
    return new Set(names.map((name) => cibDigest(this.cib(name))));
  }

  /** Sets a cluster option, as an operator would. */
  setOption(name: string, requestId: string, option: string, value: string): void {
    const { version } = this.cib(name);
    const set = { id: `set-${option}`, pairs: [{ id: `set-${option}-1`, name: option, value }] };
    const edit = { type: 'insert', path: ['configuration', 'options'], value: set } as const;
    const request = { type: 'change', change: { base: version, edits: [edit] }, user: 'test' } as const;
    this.give(name, { type: 'request', requestId, request });
  }
}

export function transition(actions: readonly TransitionAction[], orderings: Transition['orderings'] = []): Transition {
  const settings = {
    clusterDelayMs: 60_000,
    fencingTimeoutMs: 60_000,
    batchLimit: 0,
    migrationLimit: -1,
    failedStopOffset: 1_000_000,
    failedStartOffset: 1_000_000,
  };
  return { settings, actions, orderings };
}

export const action = (node: string, operation: string, resource = 'web'): TransitionAction => ({
  kind: 'rsc',
  operation,
  key: `${resource}_${operation}_0`,
  node,
  resource,
  agent: 'ocf:systole:dummy',
  timeoutMs: 20_000,
  parameters: {},
  meta: {},
});
