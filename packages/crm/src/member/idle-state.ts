/** Tracks whether the DC's last announcement that the cluster is idle still holds. Every member does this for itself. */
import type { ControllerMessage, Position } from '../contract/messages.ts';

type Settled = Extract<ControllerMessage, { type: 'settled' }>;

export class IdleState {
  /** The position of the last message that ended the idle state. */
  #lastChange: Position = { view: 0, sequence: 0 };
  #announced: Settled | undefined;
  #hasActivity = false;

  isIdleIn(view: number): boolean {
    return this.isUnchangedSince(this.#announced?.asOf, view);
  }

  isUnchangedSince(asOf: Position | undefined, view: number): boolean {
    return asOf?.view === view && asOf.sequence >= this.#lastChange.sequence;
  }

  wasEndedBy(position: Position): boolean {
    return this.#lastChange === position;
  }

  viewInstalled(position: Position): void {
    this.#announced = undefined;
    this.changed(position);
  }

  changed(position: Position): void {
    this.#lastChange = position;
    this.#hasActivity = true;
  }

  /** An attribute that keeps changing ends the idle state only through the actions that it causes. */
  attributesChanged(position: Position, keys: readonly string[]): void {
    const volatile = this.#announced?.volatile ?? [];
    if (keys.some((key) => !volatile.includes(key))) this.#lastChange = position;
  }

  announced(message: Settled): void {
    if (message.transitionId !== this.#announced?.transitionId) this.#hasActivity = true;
    this.#announced = message;
  }

  /** Whether anything but rechecks and attribute changes without effect has happened since the last call. */
  takeActivity(): boolean {
    const hasActivity = this.#hasActivity;
    this.#hasActivity = false;
    return hasActivity;
  }
}
