/**
 * Announces a completed fencing on behalf of an originator that cannot, because it was the target or has since been
 * lost. The announcement waits until the target is silent: a device's success proves nothing while its target still
 * responds.
 */
import { sameName } from '@systole/kernel';
import type { FencerContext } from '../contract/fencer-context.ts';
import type { FencingEvent } from '../contract/fencing-event.ts';
import type { Perform } from '../contract/message.ts';
import type { DeviceTrust, Snapshot } from './device-trust.ts';

const prefix = 'stonith/behalf/';

/** What was known about the target before the device acted. */
export interface TargetBefore extends Snapshot {
  readonly incarnation: number;
}

export class ProxyReports {
  readonly #context: FencerContext;
  readonly #trust: DeviceTrust;
  /** Operations that succeeded according to the device but whose target still responds, by operation id. */
  readonly #unproven = new Map<string, { readonly event: FencingEvent; readonly before: TargetBefore }>();

  constructor(context: FencerContext, trust: DeviceTrust) {
    this.#context = context;
    this.#trust = trust;
  }

  /** Called when a local device has completed the step that `from` requested. */
  done(
    from: string,
    { operation, target, action, device, completes }: Perform,
    reason: string,
    before: TargetBefore,
  ): void {
    const canTell = this.#context.isMember(from) && !sameName(from, target);
    if (canTell || !completes || action === 'on') return;
    const now = this.#context.options.wallClock();
    const known = this.#context.history.get(operation);
    const event: FencingEvent = {
      id: operation,
      target,
      action,
      state: 'ok',
      outcome: 'ok',
      devices: [device],
      executor: this.#context.self,
      originator: from,
      client: known?.client ?? '',
      startedAt: known?.startedAt ?? now,
      endedAt: now,
      reason,
    };
    const { goneTimeoutMs } = this.#context;
    if (goneTimeoutMs === 0 || !this.#context.isAlive(target)) {
      this.#announce(event, before);
      return;
    }
    this.#unproven.set(operation, { event, before });
    this.#context.emit({ type: 'startTimer', id: `${prefix}${operation}`, delayMs: goneTimeoutMs });
  }

  membersChanged(): void {
    for (const [operation, { event, before }] of this.#unproven) {
      if (this.#context.isAlive(event.target)) continue;
      this.#unproven.delete(operation);
      this.#context.emit({ type: 'stopTimer', id: `${prefix}${operation}` });
      this.#announce(event, before);
    }
  }

  #announce(event: FencingEvent, before: TargetBefore): void {
    this.#context.announce(event);
    this.#context.emit({ type: 'fencedForPeer', event, incarnation: before.incarnation });
    this.#trust.claim(event.target, event.devices, before, { isAccepted: true });
  }

  /** Drops an operation whose target never fell silent. Returns false if the timer belongs to something else. */
  timerExpired(id: string): boolean {
    return id.startsWith(prefix) && this.#unproven.delete(id.slice(prefix.length));
  }
}
