/**
 * Gives the lock manager the facts that it depends on: quorum, absent nodes that may still run services, and nodes
 * confirmed to be down. Routes its instructions for the kernel to the host.
 */
import { type Cib, clusterOption } from '@systole/cib';
import { type Controller, hasHistory, nodeState } from '@systole/crm';
import { elapsed, type Instant, unreachable } from '@systole/kernel';
import type { LocksEffect, LocksInput, LockspaceStatus } from '@systole/dlm/contract';
import type { LockManager } from '@systole/dlm/lock-manager';
import type { NodeContext } from './node-context.ts';

interface LocksRouterParts {
  readonly manager: LockManager;
  readonly crm: Controller;
  /** The names of the nodes in the current view. */
  readonly members: () => readonly string[];
  readonly observe: (effect: LocksEffect) => void;
}

/** A lockspace, and how long it has been waiting for the same thing. */
export interface LockspaceReport extends LockspaceStatus {
  readonly waitsMs?: number;
}

export class LocksRouter {
  readonly #parts: LocksRouterParts;
  readonly #context: NodeContext;
  readonly #waits = new Map<string, { readonly why: string; readonly since: Instant }>();
  #lastFacts = '';

  constructor(parts: LocksRouterParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
  }

  /** The status of every known lockspace. */
  report(now: Instant): readonly LockspaceReport[] {
    return this.#parts.manager.status.map((space) => {
      const wait = this.#waits.get(space.name);
      return wait === undefined ? space : { ...space, waitsMs: elapsed(wait.since, now) };
    });
  }

  /** Whether a lockspace is active in this machine's kernel, which means that something is mounted. */
  get isSharing(): boolean {
    return this.#parts.manager.isSharing;
  }

  /** Call when quorum or node states may have changed. */
  factsChanged(): void {
    if (this.#parts.manager.isInUse) this.#updateFacts();
  }

  step(input: LocksInput): void {
    this.#updateFacts();
    this.#step(input);
  }

  #updateFacts(): void {
    const { crm, members } = this.#parts;
    const hasQuorum = crm.state.quorum === 'held';
    const facts = { type: 'facts', hasQuorum, unproven: unprovenNodes(crm.cib, members()) } as const;
    const text = JSON.stringify(facts);
    if (text === this.#lastFacts) return;
    this.#lastFacts = text;
    this.#step(facts);
  }

  #step(input: LocksInput): void {
    const { manager, observe } = this.#parts;
    for (const effect of manager.step(input)) {
      observe(effect);
      this.#take(effect);
    }
    if (manager.isInUse || this.#waits.size > 0) this.#noteWaits();
  }

  #take(effect: LocksEffect): void {
    const { emit, submit, report } = this.#context;
    switch (effect.type) {
      case 'send':
        submit({ envelope: { to: 'locks', message: effect.message }, service: 'agreed' });
        break;
      case 'report':
        report('node', effect.level, effect.event, effect.text, effect.fields);
        break;
      case 'resetSelf':
      case 'stopLocks':
      case 'startLocks':
      case 'releaseLocks':
      case 'saveLocks':
      case 'answerFileLock':
      case 'saveFileLocks':
        emit(effect);
        break;
      default:
        unreachable(effect);
    }
  }

  #noteWaits(): void {
    const now = this.#context.now();
    const waiting = new Map(
      this.#parts.manager.status.flatMap(({ name, waitsFor }) =>
        waitsFor === undefined ? [] : [[name, `${waitsFor.what} ${waitsFor.nodes.join(' ')}`] as const],
      ),
    );
    for (const name of this.#waits.keys()) if (!waiting.has(name)) this.#waits.delete(name);
    for (const [name, why] of waiting)
      if (this.#waits.get(name)?.why !== why) this.#waits.set(name, { why, since: now });
  }
}

/**
 * Absent nodes that may still run services: lost and not yet fenced, never seen, or shut down with services left
 * running. With fencing disabled, no lost node is ever confirmed to be down automatically.
 */
function unprovenNodes(cib: Cib, members: readonly string[]): readonly string[] {
  const fencesAtStart = clusterOption(cib.configuration, 'startup-fencing');
  return cib.configuration.nodes.flatMap(({ name, type }) => {
    if ((type ?? 'member') !== 'member' || members.includes(name)) return [];
    const state = nodeState(cib, name);
    const isOff = state === undefined ? !fencesAtStart : state.expected === 'down' && !hasHistory(state);
    return isOff ? [] : [name];
  });
}

/** If a controller message confirms a fencing, returns the target and its incarnation at the time of the request. */
export function fencedBy(message: unknown): Extract<LocksInput, { type: 'fenced' }> | undefined {
  if (typeof message !== 'object' || message === null) return undefined;
  const { type, target, action, incarnation } = message as Readonly<Record<string, unknown>>;
  if (type !== 'fenced' || action === 'on' || typeof target !== 'string') return undefined;
  return { type, node: target, incarnation: typeof incarnation === 'number' ? incarnation : 0 };
}
