/**
 * Saves what must survive the daemon: the membership, the CIB with its durable entries, the cluster's keys. The part that asked for a
 * save is told when it is on disk and not before, for others may then be promised it; what could not be written is tried again.
 */
import type { Controller } from '@systole/crm';
import type { EngineEffect, KeyRing, StateRecord } from '@systole/messaging';
import type { CibFormat, NodeInput } from '../context/contract.ts';
import { decoded, DurableCib } from '../storage/durable-cib.ts';
import type { NodeContext } from './node-context.ts';
import { UnconfirmedChanges } from './unconfirmed-changes.ts';

/** The disk may have room by then. */
const retryMs = 1000;
const retryCibTimer = 'node/retrySave';
const retryKeysTimer = 'keys/retrySave';

export class Persistence {
  readonly #context: NodeContext;
  readonly #crm: Pick<Controller, 'replica' | 'lineage'>;
  readonly #cib: DurableCib;
  readonly unconfirmed: UnconfirmedChanges;
  #nextToken = 1;
  /** The token by which messaging knows a save, by ours. */
  readonly #membershipSaves = new Map<number, number>();
  #isFailing = false;
  #keysToken: number | undefined;
  /** The last quorate view, and the save from which on the disk holds its CIB. */
  #confirmed = { view: 0, token: 0, isTold: true };

  constructor(crm: Pick<Controller, 'replica' | 'lineage' | 'lastCommit'>, context: NodeContext) {
    this.#crm = crm;
    this.#context = context;
    this.#cib = new DurableCib(
      () => this.#nextToken++,
      context.emit,
      () => crm.lastCommit,
    );
    this.unconfirmed = new UnconfirmedChanges(context);
  }

  saveMembership(record: StateRecord, messagingToken: number): void {
    const token = this.#nextToken++;
    this.#membershipSaves.set(token, messagingToken);
    this.#context.emit({ type: 'saveMembership', token, record });
  }

  /** Before the node stops; nothing waits for it. */
  saveMembershipLast(record: StateRecord): void {
    this.#context.emit({ type: 'saveMembership', token: this.#nextToken++, record });
  }

  saveKeys(ring: KeyRing): void {
    this.#keysToken = this.#nextToken++;
    this.#context.emit({ type: 'saveKeys', token: this.#keysToken, ring });
  }

  storeDurable(entry: Extract<EngineEffect, { type: 'storeDurable' }>): void {
    const { replica, lineage } = this.#crm;
    this.#cib.store(entry, replica.state, lineage, decoded(entry));
  }

  /** Only releases that know it may start on what is saved from now on. */
  requireFormat(format: CibFormat): void {
    this.#cib.format = format;
  }

  viewEnded(): void {
    this.#cib.viewEnded();
  }

  /** The members of a view have one CIB. */
  agreed(view: number): void {
    const { replica, lineage } = this.#crm;
    this.#cib.agreed(view, replica.state, lineage);
  }

  /** The CIB is that of a quorate view: once that is on disk, what this node had forgotten counts no more. */
  confirmed(): void {
    const { replica, lineage } = this.#crm;
    if (this.#confirmed.view === lineage) return;
    this.#confirmed = { view: lineage, token: this.#cib.save(replica.state, lineage), isTold: false };
  }

  /** What was delivered is part of the state now: it need not be stored beside it any more. */
  delivered(position: { readonly view: number; readonly sequence: number }): void {
    this.#cib.delivered(position);
  }

  /** Something changed that no entry tells, or a record could not be written. */
  save(): void {
    const { replica, lineage } = this.#crm;
    this.#cib.save(replica.state, lineage);
  }

  /** A save has ended: the part that waits for it is told. */
  saved({ token, isOk, problem }: Extract<NodeInput, { type: 'saved' }>): void {
    const { enqueue, report, startTimer } = this.#context;
    // Saves are retried every second, and a failed disk may stay so for days.
    if (!isOk && !this.#isFailing)
      report('node', 'error', 'disk.failed', `could not save to disk; retrying: ${problem ?? 'unknown'}`, {});
    this.#isFailing = !isOk;
    const messagingToken = this.#membershipSaves.get(token);
    if (messagingToken !== undefined) {
      if (!isOk) return; // the host tries again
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
    else if (!this.#confirmed.isTold && token >= this.#confirmed.token) {
      this.#confirmed.isTold = true;
      enqueue({ for: 'messaging', input: { type: 'remembers', view: this.#confirmed.view } });
    }
  }
}
