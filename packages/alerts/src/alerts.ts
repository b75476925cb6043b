/**
 * The alert subsystem of one node. Passes cluster events to alert agents and to the built-in senders. All members see
 * the same events, and each decides independently, from that shared history, which notifications it is responsible for.
 */
import {
  type Epoch,
  type Instant,
  type ProcessEnded,
  type QueueUsage,
  type Subsystem,
  type TimerExpired,
  unreachable,
} from '@systole/kernel';
import type { AlertEvent, CrmEffect, ViewMember } from '@systole/crm';
import type { FencingEvent } from '@systole/stonith';
import { AgentRunner } from './agent-runner.ts';
import { type AlertResult, AlertsContext, type AlertsEffect, type AlertsOptions } from './context.ts';
import { MessageSender } from './message-sender.ts';
import { AlertTests } from './alert-tests.ts';
import { fencingEnded, type NotifiableEvent } from './notifiable-event.ts';

export type AlertsInput =
  /** The view is ending. Only these members see the events that arrive before `viewInstalled`. */
  | { readonly type: 'viewEnding'; readonly survivors: readonly string[] }
  | {
      readonly type: 'viewInstalled';
      readonly number: number;
      readonly members: readonly ViewMember[];
      readonly at: Epoch;
    }
  | { readonly type: 'happened'; readonly event: AlertEvent; readonly at: Epoch }
  /** A fencer has broadcast this fencing event to all members. */
  | { readonly type: 'fencingAnnounced'; readonly fencing: FencingEvent; readonly at: Epoch }
  | Extract<CrmEffect, { type: 'alerted' }>
  /** Sends a test notification to all recipients, or to those of one alert. */
  | { readonly type: 'test'; readonly requestId: string; readonly alert?: string }
  /** The node is shutting down: this is the last chance to deliver queued notifications. */
  | { readonly type: 'stopping' }
  | ProcessEnded
  | TimerExpired;

const timerId = 'alerts.next';
/** Number of recent fencing events remembered so that each is reported only once. */
const fencingsMax = 200;

export class Alerts implements Subsystem<AlertsInput, AlertsEffect> {
  readonly #context: AlertsContext;
  readonly #agents: AgentRunner;
  readonly #messages: MessageSender;
  readonly #tests: AlertTests;
  #fencings: readonly string[] = [];

  constructor(options: AlertsOptions) {
    this.#context = new AlertsContext(options);
    this.#agents = new AgentRunner(this.#context);
    this.#messages = new MessageSender(this.#context);
    this.#tests = new AlertTests(this.#context);
  }

  get results(): readonly AlertResult[] {
    return this.#context.results;
  }

  get queueUsage(): readonly QueueUsage[] {
    return [this.#agents.queueUsage, this.#messages.queueUsage];
  }

  step(input: AlertsInput, now: Instant): readonly AlertsEffect[] {
    this.#context.now = now;
    this.#handle(input);
    if (input.type !== 'stopping') this.#startDue();
    return this.#context.takeEffects();
  }

  #handle(input: AlertsInput): void {
    switch (input.type) {
      case 'viewEnding':
        this.#messages.viewEnding(input.survivors);
        break;
      case 'viewInstalled':
        this.#messages.viewInstalled(input.members);
        this.#reportReturned(input);
        break;
      case 'happened':
        this.#happened({ ...input.event, at: input.at });
        break;
      case 'fencingAnnounced': {
        const event = fencingEnded(input.fencing, input.at);
        if (event === undefined || this.#fencings.includes(event.id)) break;
        this.#fencings = [...this.#fencings, event.id].slice(-fencingsMax);
        this.#happened(event);
        break;
      }
      case 'alerted':
        this.#messages.alerted(input);
        break;
      case 'test':
        this.#tests.begin(input.requestId, input.alert);
        break;
      case 'stopping':
        this.#agents.flush();
        this.#messages.flush();
        break;
      case 'processEnded':
        this.#agents.ended(input);
        this.#messages.ended(input);
        this.#tests.ended(input);
        break;
      case 'timerExpired':
        break; // a queued notification is due
      default:
        unreachable(input);
    }
  }

  #happened(event: NotifiableEvent): void {
    this.#agents.happened(event);
    this.#messages.happened(event);
  }

  /**
   * After a partition heals, notifies agents on the superseded side that the other nodes are back. Those nodes produce
   * no join event, because the cluster continues with their CIB.
   */
  #reportReturned({ number, members, at }: Extract<AlertsInput, { type: 'viewInstalled' }>): void {
    for (const { name: node } of members) {
      if (!this.#agents.isMissed(node)) continue;
      this.#agents.happened({ kind: 'node', id: `${number}.0.${node}`, node, state: 'member', at });
    }
  }

  #startDue(): void {
    const { now } = this.#context;
    const times = [this.#agents.startNext(), this.#messages.startNext()].filter((at) => at !== undefined);
    if (times.length === 0) return;
    this.#context.emit({ type: 'startTimer', id: timerId, delayMs: Math.max(0, Math.min(...times) - now) });
  }
}
