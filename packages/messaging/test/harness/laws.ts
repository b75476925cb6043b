/**
 * Checks the protocol's guarantees G1 to G9 and the exclusivity of quorum, using only the effects that applications
 * see. A violation throws `LawBroken`.
 */
import type { NodeId } from '@systole/kernel';
import type { Departure, EngineEffect } from '../../src/context/contract.ts';
import type { View, ViewTag } from '../../src/view/view.ts';

export class LawBroken extends Error {
  override readonly name = 'LawBroken';
}

const keyOf = ({ number, hash }: ViewTag): string => `${number}/${hash}`;
const textOf = (body: Uint8Array): string => Buffer.from(body.subarray(0, 24)).toString('latin1') + `#${body.length}`;

interface Submitted {
  readonly view: string;
  readonly node: NodeId;
  readonly run: string;
  fate: 'open' | 'accepted' | 'rejected';
}

/** One incarnation of a node, as its application sees it. */
interface NodeRun {
  readonly node: NodeId;
  readonly key: string;
  view: View | undefined;
  active: boolean;
  /** The number of messages delivered in the current view. */
  count: number;
  lastSequence: number;
  survivors: readonly NodeId[] | undefined;
  ended: boolean;
  readonly seen: Set<string>;
}

interface ViewRecord {
  readonly view: View;
  readonly log: { readonly sequence: number; readonly origin: NodeId; readonly text: string }[];
  readonly installedBy: Set<string>;
  /** Highest sequence delivered as safe or durable, not transitionally. */
  safe: number;
  /** The members that moved on to another view, with the last sequence number that each delivered. */
  readonly left: Map<
    string,
    {
      readonly next: string;
      readonly last: number;
      readonly count: number;
      readonly survivors: string;
      readonly clean: string;
    }
  >;
}

interface Held {
  readonly view: ViewTag;
  readonly exclusiveFrom: number;
}

export class Laws {
  readonly #views = new Map<string, ViewRecord>();
  readonly #runs = new Map<string, NodeRun>();
  readonly #messages = new Map<string, Submitted>();
  readonly #persisted = new Map<string, Set<NodeId>>();
  readonly #unconfirmed: { readonly run: string; readonly view: string; readonly sequence: number }[] = [];
  /** Keyed by incarnation. */
  readonly #held = new Map<string, Held>();
  readonly #activeAt = new Map<string, number>();
  readonly #delivered = new Map<string, Set<string>>();
  readonly #quorum: number;
  deliveries = 0;
  installations = 0;

  constructor(nodes: number) {
    this.#quorum = Math.floor(nodes / 2) + 1;
  }

  #fail(law: string, text: string): never {
    throw new LawBroken(`${law}: ${text}`);
  }

  started(node: NodeId, run: string): void {
    this.#runs.set(run, {
      node,
      key: run,
      view: undefined,
      active: false,
      count: 0,
      lastSequence: 0,
      survivors: undefined,
      ended: false,
      seen: new Set(),
    });
  }

  crashed(run: string): void {
    this.#held.delete(run);
  }

  submitted(run: string, body: Uint8Array, tag: ViewTag | undefined): void {
    const { node } = this.#runs.get(run) as NodeRun;
    this.#messages.set(textOf(body), { view: tag === undefined ? '' : keyOf(tag), node, run, fate: 'open' });
  }

  persisted(node: NodeId, view: ViewTag, sequence: number): void {
    const key = `${keyOf(view)}:${sequence}`;
    const nodes = this.#persisted.get(key) ?? new Set();
    this.#persisted.set(key, nodes.add(node));
  }

  fate(body: Uint8Array, fate: 'accepted' | 'rejected'): void {
    const message = this.#messages.get(textOf(body));
    if (message === undefined) return this.#fail('G8', `outcome for unknown message ${textOf(body)}`);
    if (message.fate !== 'open') this.#fail('G8', `${textOf(body)} is ${fate} after ${message.fate}`);
    message.fate = fate;
  }

  effect(run: string, effect: EngineEffect, now: number): void {
    const state = this.#runs.get(run) as NodeRun;
    if (effect.type === 'view') {
      const twice = effect.departed.find(({ node }) => effect.view.members.some((member) => member.node === node));
      if (twice !== undefined) this.#fail('G2', `${run} loses and gains node ${twice.node} in one change`);
      this.#view(state, effect.view, effect.departed);
    } else if (effect.type === 'viewActive') {
      this.#activeAt.set(`${run}:${keyOf(effect.view)}`, now);
      this.#active(state, effect.view);
    } else if (effect.type === 'viewEnding') {
      if (keyOf(effect.view) !== keyOf((state.view as View).tag)) this.#fail('G4', `${run} ends a view it is not in`);
      state.survivors = effect.survivors;
    } else if (effect.type === 'deliver') this.#deliver(state, effect);
    else if (effect.type === 'durable') this.#confirmed(run, keyOf(effect.view), effect.sequence);
    else if (effect.type === 'quorum') {
      const { state: held, view, exclusiveAfterMs = Number.POSITIVE_INFINITY } = effect.state;
      const activeAt = this.#activeAt.get(`${run}:${keyOf(view)}`) ?? now;
      this.#quorumState(run, held === 'held' ? { view, exclusiveFrom: activeAt + exclusiveAfterMs } : undefined);
    }
  }

  #quorumState(run: string, held: Held | undefined): void {
    if (held === undefined) this.#held.delete(run);
    else this.#held.set(run, held);
  }

  /** Once a view's quorum is exclusive, no running node may hold quorum in an older view. */
  exclusive(now: number, isRunning: (run: string) => boolean): void {
    for (const [node, held] of this.#held) {
      if (now <= held.exclusiveFrom) continue;
      for (const [other, { view }] of this.#held) {
        if (view.number < held.view.number && isRunning(other)) {
          this.#fail('quorum', `${node} is exclusive in ${keyOf(held.view)} while ${other} holds ${keyOf(view)}`);
        }
      }
    }
  }

  #view(run: NodeRun, view: View, departed: readonly Departure[]): void {
    const key = keyOf(view.tag);
    const shape = JSON.stringify([view.members, view.protocol]);
    const known = this.#views.get(key);
    if (known !== undefined && JSON.stringify([known.view.members, known.view.protocol]) !== shape) {
      this.#fail('G1', `${key} differs at ${run.key}: ${shape}`);
    }
    const record = known ?? { view, log: [], installedBy: new Set(), safe: 0, left: new Map() };
    this.#views.set(key, record);
    if (run.view !== undefined && view.tag.number <= run.view.tag.number)
      this.#fail('G2', `${run.key} goes back to ${key}`);
    if (!view.members.some(({ node }) => node === run.node)) this.#fail('G2', `${run.key} is not in its view ${key}`);
    if (run.view !== undefined) this.#leave(run, run.view, key, departed);
    record.installedBy.add(run.key);
    this.installations += 1;
    run.view = view;
    run.active = false;
    run.count = 0;
    run.lastSequence = 0;
    run.survivors = undefined;
  }

  #leave(run: NodeRun, from: View, next: string, departed: readonly Departure[]): void {
    const record = this.#views.get(keyOf(from.tag)) as ViewRecord;
    const survivors = JSON.stringify(run.survivors ?? null);
    const clean = JSON.stringify(departed.filter(({ cause }) => cause === 'left').map(({ node }) => node));
    if (run.survivors === undefined) this.#fail('G4', `${run.key} left ${keyOf(from.tag)} without viewEnding`);
    for (const [other, exit] of record.left) {
      if (exit.next !== next) continue;
      if (exit.count !== run.count || exit.last !== run.lastSequence) {
        this.#fail(
          'G4',
          `${run.key} delivered ${run.count} in ${keyOf(from.tag)}, ${other} ${exit.count}, both go to ${next}`,
        );
      }
      if (exit.survivors !== survivors)
        this.#fail('G4', `survivors of ${keyOf(from.tag)} differ: ${survivors}, ${exit.survivors}`);
      if (exit.clean !== clean)
        this.#fail('G4', `${run.key} saw ${clean} leave ${keyOf(from.tag)} cleanly, but ${other} saw ${exit.clean}`);
    }
    record.left.set(run.key, { next, last: run.lastSequence, count: run.count, survivors, clean });
    if (run.lastSequence < record.safe)
      this.#fail('G6', `${run.key} left ${keyOf(from.tag)} at ${run.lastSequence} without safe ${record.safe}`);
  }

  #runKeys(view: View): string[] {
    return view.members.map(({ node, incarnation }) => `${node}@${incarnation}`);
  }

  #active(run: NodeRun, tag: ViewTag): void {
    if (run.view === undefined || keyOf(run.view.tag) !== keyOf(tag))
      this.#fail('G5', `${run.key} activates ${keyOf(tag)}, not its view`);
    const record = this.#views.get(keyOf(tag)) as ViewRecord;
    for (const member of this.#runKeys(record.view)) {
      if (!record.installedBy.has(member))
        this.#fail('G5', `${run.key} activates ${keyOf(tag)}, ${member} has not installed it`);
    }
    run.active = true;
  }

  #deliver(run: NodeRun, effect: Extract<EngineEffect, { type: 'deliver' }>): void {
    this.deliveries += 1;
    const key = keyOf(effect.view);
    const text = textOf(effect.body);
    if (run.view === undefined || keyOf(run.view.tag) !== key)
      this.#fail('G9', `${run.key} delivers ${text} of ${key}`);
    if (!run.active) this.#fail('G5', `${run.key} delivers in inactive ${key}`);
    const message = this.#messages.get(text);
    if (message === undefined) return this.#fail('G3', `${text} was never submitted`);
    if (message.view !== key || message.node !== effect.origin)
      this.#fail('G9', `${text} of ${message.view} delivered in ${key}`);
    if (run.seen.has(text)) this.#fail('G3', `${run.key} delivers ${text} twice`);
    run.seen.add(text);

    const record = this.#views.get(key) as ViewRecord;
    const at = record.log[run.count];
    if (at === undefined) record.log.push({ sequence: effect.sequence, origin: effect.origin, text });
    else if (at.sequence !== effect.sequence || at.text !== text) {
      this.#fail('G3', `${run.key} delivers ${text} as ${effect.sequence}, others ${at.text} as ${at.sequence}`);
    }
    if (effect.sequence <= run.lastSequence)
      this.#fail('G3', `${run.key} goes back from ${run.lastSequence} to ${effect.sequence}`);
    run.count += 1;
    run.lastSequence = effect.sequence;
    const deliverers = this.#delivered.get(text) ?? new Set();
    this.#delivered.set(text, deliverers.add(run.key));

    if (effect.transitional || effect.service === 'agreed') return;
    record.safe = Math.max(record.safe, effect.sequence);
    for (const [other, exit] of record.left) {
      if (exit.last < effect.sequence)
        this.#fail('G6', `safe ${effect.sequence} of ${key} delivered, ${other} left at ${exit.last}`);
    }
    if (effect.service !== 'durable') return;
    if (effect.isUnconfirmed === true) this.#unconfirmed.push({ run: run.key, view: key, sequence: effect.sequence });
    else this.#mustBeStored(key, effect.sequence);
  }

  #confirmed(run: string, view: string, upTo: number): void {
    for (const one of this.#unconfirmed)
      if (one.run === run && one.view === view && one.sequence <= upTo) this.#mustBeStored(view, one.sequence);
  }

  #mustBeStored(view: string, sequence: number): void {
    const stored = this.#persisted.get(`${view}:${sequence}`)?.size ?? 0;
    if (stored < this.#quorum)
      this.#fail('G7', `${sequence} of ${view} is confirmed as durable, but only ${stored} have it on disk`);
  }

  /** Final checks: FIFO order per origin, and the outcome of every message. */
  finish(liveRuns: ReadonlySet<string>): void {
    for (const [key, record] of this.#views) {
      const last = new Map<NodeId, number>();
      for (const { origin, text } of record.log) {
        const number = Number(/^m\d+\.\d+\.(\d+);/.exec(text)?.[1] ?? Number.NaN);
        if (number <= (last.get(origin) ?? -1)) this.#fail('G3', `${text} of ${key} violates FIFO order`);
        last.set(origin, number);
      }
    }
    for (const [text, { view, run, fate }] of this.#messages) {
      const state = this.#runs.get(run) as NodeRun;
      if (fate === 'open' && liveRuns.has(run) && (state.view === undefined || keyOf(state.view.tag) !== view)) {
        this.#fail('G8', `${text} has no outcome although its view ${view} has ended`);
      }
      if (fate === 'accepted' && !this.#delivered.get(text)?.has(run))
        this.#fail('G8', `${text} was accepted and not delivered`);
      if (fate !== 'rejected') continue;
      const exit = this.#views.get(view)?.left.get(run);
      for (const other of this.#delivered.get(text) ?? []) {
        const otherExit = this.#views.get(view)?.left.get(other);
        if (exit !== undefined && otherExit?.next === exit.next) {
          this.#fail(
            'G8',
            `${text} was rejected at ${run}, but delivered by ${other}, which moved to the same next view`,
          );
        }
      }
    }
  }
}
