/**
 * The behaviour of a node whose name is already in use by another machine. The node waits: it joins no view, holds no
 * quorum, and periodically asks whether the name is free. These queries carry no incarnation, so no peer mistakes them
 * for a sign that the node is running.
 *
 * A node whose state was saved at another address also asks before it starts, because it may be a clone. The real
 * holder may be temporarily silent, or unknown to the peers that the clone would meet first.
 *
 * The holder's own traffic counts as an answer too, in case no other member remains to give one (`duplicate-node.ts`).
 *
 * A single rejection may refer to a delayed datagram from an earlier incarnation, so two are required. A member of an
 * active view with other nodes ignores rejections.
 */
import type { NodeId } from '@systole/kernel';
import { type EngineContext, never } from '../context/engine-context.ts';
import type { Peer } from '../peers/peers.ts';

/** The incarnation used in name queries. No running daemon has it. */
export const noIncarnation = 0;

/** The two rejections must be at least `apartMs` and at most `togetherMs` apart. */
const apartMs = 100;
const togetherMs = 5000;
/** The name counts as free after this long without a rejection. */
const claimTimeoutMs = 7000;
export const questionMs = 2000;
const reportAgainMs = 60_000;

export class WaitingForName {
  readonly #context: EngineContext;
  readonly #changed: () => void;
  #firstAt = never;
  #reportedAt = never;
  /** True while the node is only checking its name, and no conflict has been reported. */
  isUntold = false;

  constructor(context: EngineContext, changed: () => void) {
    this.#context = context;
    this.#changed = changed;
  }

  /** Starts the name check at startup, before any peer has reported a conflict. */
  ask(): void {
    this.#context.nameTakenUntil = this.#context.now + claimTimeoutMs;
    this.isUntold = true;
    this.#context.report('nameAsked', {});
  }

  /** Handles a peer's report that another machine is using this node's name. */
  claimReceived({ node, listsMe }: Peer): void {
    if (!listsMe || this.#context.nameTakenUntil !== undefined) this.heard(node);
  }

  /** Handles evidence of a name conflict that came from the machine named `by`. */
  heard(by: NodeId): void {
    const { now, nameTakenUntil } = this.#context;
    if (nameTakenUntil === undefined) {
      if (now - this.#firstAt > togetherMs) this.#firstAt = now;
      if (now - this.#firstAt < apartMs) return;
    }
    const isNewConflict = nameTakenUntil === undefined || this.isUntold;
    this.#context.nameTakenUntil = now + claimTimeoutMs;
    this.isUntold = false;
    this.#report(by);
    if (isNewConflict) this.#changed();
  }

  #report(by: NodeId): void {
    const { now } = this.#context;
    if (now - this.#reportedAt < reportAgainMs) return;
    this.#reportedAt = now;
    this.#context.report('nameTaken', { by });
  }

  tick(): void {
    const { now, nameTakenUntil } = this.#context;
    if (nameTakenUntil === undefined || now < nameTakenUntil) return;
    this.#context.nameTakenUntil = undefined;
    this.isUntold = false;
    this.#firstAt = never;
    this.#reportedAt = never;
    this.#context.report('nameFree', {});
    this.#changed();
  }

  /** Whether one rejection has just arrived. The node must not form a view until it knows whether a second follows. */
  get isInDoubt(): boolean {
    return this.#context.now - this.#firstAt < 10 * apartMs;
  }
}
