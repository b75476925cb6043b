/**
 * Saves the state that must survive the daemon: the membership record, the CIB with its durable entries, and the
 * cluster keys. A part is notified only once its record is on disk, because it may then make promises to peers. Failed
 * writes are retried.
 */
import { compareRanks, type Rank } from '@systole/crm';
import type { EngineEffect, KeyRing, StateRecord } from '@systole/messaging';
import type { NodeInput } from '../context/contract.ts';
import { type CibSource, DurableCib } from '../storage/durable-cib.ts';
import type { NodeContext } from './node-context.ts';
import { UnconfirmedChanges } from './unconfirmed-changes.ts';

/** Delay before retrying a failed write, for example on a full disk. */
const retryMs = 1000;
const retryCibTimer = 'node/retrySave';
const retryKeysTimer = 'keys/retrySave';

export class Persistence {
  readonly #context: NodeContext;
  readonly #crm: CibSource;
  readonly #cib: DurableCib;
  readonly unconfirmed: UnconfirmedChanges;
  #nextToken = 1;
  /** Maps this class's save tokens to messaging's. */
  readonly #membershipSaves = new Map<number, number>();
  #isFailing = false;
  #keysToken: number | undefined;
  /** The last quorate view, and the token of the first save that contains its CIB. */
  #confirmed = { view: 0, token: 0, isSaved: true, isReported: true };
  #confirmedRank: Rank = { lineage: 0 };
  #agreedView = 0;
  #awaitsSettings = false;

  constructor(crm: CibSource, context: NodeContext) {
    this.#crm = crm;
    this.#context = context;
    this.#cib = new DurableCib(() => this.#nextToken++, context.emit, crm);
    this.unconfirmed = new UnconfirmedChanges(context);
  }

  saveMembership(record: StateRecord, messagingToken: number): void {
    const token = this.#nextToken++;
    this.#membershipSaves.set(token, messagingToken);
    this.#context.emit({ type: 'saveMembership', token, record });
  }

  /** Saves the membership record just before the node stops. Nothing waits for the result. */
  saveMembershipLast(record: StateRecord): void {
    this.#context.emit({ type: 'saveMembership', token: this.#nextToken++, record });
  }

  saveKeys(ring: KeyRing): void {
    this.#keysToken = this.#nextToken++;
    this.#context.emit({ type: 'saveKeys', token: this.#keysToken, ring });
  }

  storeDurable(entry: Extract<EngineEffect, { type: 'storeDurable' }>): void {
    this.#cib.store(entry);
  }

  /** Sets the generation of future saves, so that the CIB stays in it even if the membership record is lost. */
  joinGeneration(number: number): void {
    this.#cib.generation = number;
  }

  viewEnded(): void {
    this.#cib.viewEnded();
  }

  /** Call when the members of a view have agreed on a CIB. */
  agreed(view: number): void {
    this.#agreedView = view;
    this.#cib.agreed(view);
  }

  /** Saves the CIB of a quorate view. Once that is on disk, any earlier loss of this node's state no longer matters. */
  confirmed(): void {
    const [view, { rank }] = [this.#agreedView, this.#crm];
    if (this.#confirmed.view === view && compareRanks(rank, this.#confirmedRank) === 0) return;
    this.#confirmedRank = rank;
    this.#confirmed = { view, token: this.#cib.save(), isSaved: false, isReported: false };
  }

  /** Discards stored entries up to this position, since they are now part of the state. */
  delivered(position: { readonly view: number; readonly sequence: number }): void {
    this.#cib.delivered(position);
  }

  /** Saves the CIB after a change that has no durable entry, or after a failed write. */
  save(): void {
    this.#cib.save();
  }

  /** Notifies the part that is waiting for a completed save. */
  saved({ token, isOk, problem }: Extract<NodeInput, { type: 'saved' }>): void {
    const { enqueue, report, startTimer } = this.#context;
    // Log only the first failure: saves are retried every second, and a disk can stay broken for days.
    if (!isOk && !this.#isFailing)
      report('node', 'error', 'disk.failed', `could not save to disk; retrying: ${problem ?? 'unknown'}`, {});
    this.#isFailing = !isOk;
    const messagingToken = this.#membershipSaves.get(token);
    if (messagingToken !== undefined) {
      if (!isOk) return; // the host retries
      for (const earlier of this.#membershipSaves.keys()) if (earlier <= token) this.#membershipSaves.delete(earlier);
      enqueue({ for: 'messaging', input: { type: 'saved', token: messagingToken } });
      return;
    }
    if (token === this.#keysToken) {
      enqueue({ for: 'keys', input: { type: 'saved', isOk, ...(problem === undefined ? {} : { problem }) } });
      if (!isOk) startTimer(retryKeysTimer, retryMs, () => enqueue({ for: 'keys', input: { type: 'retry' } }));
      return;
    }
    for (const input of this.#cib.saved(token, isOk)) enqueue({ for: 'messaging', input });
    if (!isOk) startTimer(retryCibTimer, retryMs, () => this.save());
    else if (token >= this.#confirmed.token) {
      this.#confirmed.isSaved = true;
      this.#reportStored();
    }
  }

  /**
   * A quorum device gives its vote to any node that has stored the state of a view. That must include the cluster
   * settings, or the node could restart without an acknowledged change of them, and supersede it.
   */
  awaitSettings(areUnsaved: boolean): void {
    this.#awaitsSettings = areUnsaved;
    this.#reportStored();
  }

  #reportStored(): void {
    const { view, isSaved, isReported } = this.#confirmed;
    if (!isSaved || isReported || this.#awaitsSettings) return;
    this.#confirmed.isReported = true;
    this.#context.enqueue({ for: 'messaging', input: { type: 'remembers', view } });
  }
}
