/**
 * A member's connection to a witness (a shared disk or an HTTP object), without I/O. Passes the engine's view to the
 * witness state machine, forwards its requests, and turns its verdict into an input for the engine.
 */
import { type Instant, instant } from '@systole/kernel';
import type { EngineInput, EngineStatus } from '@systole/messaging';
import {
  type DeviceVerdict,
  type DiskEffect,
  type DiskInput,
  type HttpEffect,
  type HttpInput,
  sameView,
  type UnreleasedLease,
  viewKey,
  type WitnessView,
} from '@systole/quorum';
import { deviceView } from './device-view.ts';

/** Requests to a witness disk or server, and their replies. */
export type DiskRequest = Exclude<DiskEffect, DeviceVerdict>;
export type DiskAnswer = Exclude<DiskInput, WitnessView | { readonly type: 'tick' }>;
export type HttpRequest = Exclude<HttpEffect, DeviceVerdict>;
export type HttpAnswer = Exclude<HttpInput, WitnessView | { readonly type: 'tick' }>;

/** `DiskWitness` or `HttpWitness`. */
export interface WitnessCore<Request, Answer> {
  step(input: WitnessView | Answer | { readonly type: 'tick' }, now: number): readonly (Request | DeviceVerdict)[];
  wakeAt(): number | undefined;
  /** What the checks of the witness have found. */
  readonly problem: string | undefined;
  readonly unreleasedLease: UnreleasedLease | undefined;
}

/** How long a daemon that has left the cluster waits for the witness, to release its lease. */
export const witnessReleaseMs = 3000;

export type WitnessConnectionEffect<Request> =
  | { readonly type: 'ask'; readonly request: Request }
  /** The reason for the witness's vote has changed. */
  | { readonly type: 'told'; readonly vote: DeviceVerdict['vote']; readonly reason: string }
  /** An input for the engine. */
  | Extract<EngineInput, { type: 'deviceVerdict' }>;

/** The base of the engine inputs that neither grant nor deny the vote. */
const noVerdict = { type: 'deviceVerdict', vote: 'wait', leaseUntil: instant(0), exclusiveAfterMs: 0 } as const;

const isVerdict = (effect: object): effect is DeviceVerdict => 'type' in effect && effect.type === 'deviceVerdict';

export class WitnessConnection<Request extends object, Answer> {
  readonly #core: WitnessCore<Request, Answer>;
  #view: WitnessView | undefined;
  #lastReason = '';
  /** The view that has acknowledged, or is about to acknowledge, changes that no other node has. */
  #alone = '';
  /** The last view that was asked to end, so that its lease can be released. */
  #endedView = '';
  #members: EngineStatus['view']['members'] = [];
  #oldLeaseUntil = 0;

  constructor(core: WitnessCore<Request, Answer>) {
    this.#core = core;
  }

  /** Call whenever the engine's status may have changed. Returns undefined if nothing relevant to the witness has. */
  update(status: EngineStatus, now: Instant): readonly WitnessConnectionEffect<Request>[] | undefined {
    const { view, active, memory, isDeviceNeeded, awaitsNote, departed = [] } = status;
    const hasLeft = status.mode === 'left';
    const { members, lineage, storedOn: confirmed } = deviceView(status);
    // Members stop confirming a view when it ends, but what they have stored in it must still be recorded.
    const known = this.#view !== undefined && sameView(this.#view.view, view.tag) ? this.#view.storedOn : [];
    const storedOn = known.some((node) => !confirmed.includes(node)) ? known : confirmed;
    // Once a view has acknowledged something alone, the witness must record that for as long as the view lasts.
    if (awaitsNote) this.#alone = viewKey(view.tag);
    const seen: WitnessView = {
      type: 'view',
      view: view.tag,
      members,
      active,
      base: memory.base,
      lineage,
      isNeeded: isDeviceNeeded && !hasLeft,
      storedOn,
      acknowledgesAlone: this.#alone === viewKey(view.tag),
      goesOnWithout: memory.goesOnWithout === true,
      hasLeft,
      departed,
    };
    const newView = this.#newViewToRelease(status);
    if (this.#view !== undefined && isSame(this.#view, seen)) return newView.length > 0 ? newView : undefined;
    this.#view = seen;
    this.#members = view.members;
    return [...this.#step(seen, now), ...newView];
  }

  /**
   * A view can stop needing its lease, for example when a failed node is removed. If the holder then failed, the others
   * would have to wait for the lease to expire. It can be released only when its view is over, so this requests a new one.
   */
  #newViewToRelease({ view, active, isDeviceNeeded, deviceLeaseMs }: EngineStatus): WitnessConnectionEffect<Request>[] {
    if (!active || isDeviceNeeded || deviceLeaseMs === 0 || this.#endedView === viewKey(view.tag)) return [];
    this.#endedView = viewKey(view.tag);
    return [{ ...noVerdict, view: view.tag, mustExceed: view.tag.number }];
  }

  get problem(): string | undefined {
    return this.#core.problem;
  }

  /** Whether this node has left the cluster, but has yet to release its lease or to update the record. */
  isReleasing(now: Instant): boolean {
    return this.#view?.hasLeft === true && (this.#core.wakeAt() ?? now) <= now;
  }

  answered(answer: Answer, now: Instant): readonly WitnessConnectionEffect<Request>[] {
    return this.#step(answer, now);
  }

  tick(now: Instant): readonly WitnessConnectionEffect<Request>[] {
    return this.#step({ type: 'tick' }, now);
  }

  /** When the next `tick` is due. Undefined while a reply is outstanding. */
  wakeAt(): Instant | undefined {
    const at = this.#core.wakeAt();
    return at === undefined ? undefined : instant(at);
  }

  #step(input: Parameters<WitnessCore<Request, Answer>['step']>[0], now: Instant): WitnessConnectionEffect<Request>[] {
    const effects = this.#core.step(input, now).flatMap((effect): WitnessConnectionEffect<Request>[] => {
      if (!isVerdict(effect)) return [{ type: 'ask', request: effect }];
      const { reason, ...verdict } = effect;
      const isNewReason = reason !== this.#lastReason && verdict.expectedBy === undefined;
      if (isNewReason) this.#lastReason = reason;
      return [
        { ...verdict, leaseUntil: instant(verdict.leaseUntil) },
        ...(isNewReason ? [{ type: 'told', vote: verdict.vote, reason } as const] : []),
      ];
    });
    return [...effects, ...this.#oldLeaseChange()];
  }

  /** Reports when a lease that no member will release expires, if that time has changed. */
  #oldLeaseChange(): readonly WitnessConnectionEffect<Request>[] {
    const { holder, until = 0 } = this.#core.unreleasedLease ?? {};
    const isMember = this.#members.some((one) => one.node === holder?.node && one.incarnation === holder.incarnation);
    const oldLeaseUntil = instant(isMember ? 0 : until);
    if (this.#view === undefined || oldLeaseUntil === this.#oldLeaseUntil) return [];
    this.#oldLeaseUntil = oldLeaseUntil;
    return [{ ...noVerdict, view: this.#view.view, oldLeaseUntil }];
  }
}

const isSame = (a: WitnessView, b: WitnessView): boolean =>
  sameView(a.view, b.view) &&
  a.active === b.active &&
  a.members.length === b.members.length &&
  a.lineage === b.lineage &&
  a.isNeeded === b.isNeeded &&
  a.storedOn.join() === b.storedOn.join() &&
  a.acknowledgesAlone === b.acknowledgesAlone &&
  a.goesOnWithout === b.goesOnWithout &&
  a.hasLeft === b.hasLeft &&
  a.departed?.length === b.departed?.length &&
  a.base.generation === b.base.generation &&
  a.base.revision === b.base.revision;
