/**
 * The cluster property `transition-delay`: after an event, the DC waits for related events before it acts. The plan
 * itself is made immediately, because a plan that fences a node, or that must stop resources within a deadline, is
 * never delayed. Further events do not extend the delay.
 */
import { type Cib, clusterOption, isRemoteAgent, isTicketHeld } from '@systole/cib';
import { elapsed, type Epoch, type Instant, later } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';
import type { CrmContext } from '../contract/crm-context.ts';
import { agentName } from '../contract/transition-action.ts';

export class TransitionDelay {
  readonly #context: CrmContext;
  readonly #wallClock: () => Epoch;
  #hasEvent = false;
  /** When the first plan after the event was delayed. */
  #since: Instant | undefined;

  constructor(context: CrmContext, wallClock: () => Epoch) {
    this.#context = context;
    this.#wallClock = wallClock;
  }

  /** Records an event. Plans that only continue earlier work, without an event, are not delayed. */
  noteEvent(): void {
    this.#hasEvent = true;
  }

  /** Returns the time until which this plan is delayed, or undefined if it runs now, which ends the delay. */
  delayOf(transition: Transition): Instant | undefined {
    const { now, cib } = this.#context;
    const delayMs = this.#hasEvent ? clusterOption(cib().configuration, 'transition-delay') : 0;
    const until = later(this.#since ?? now, delayMs);
    if (elapsed(now, until) > 0 && transition.actions.length > 0 && !this.#isUrgent(transition)) {
      this.#since ??= now;
      return until;
    }
    this.#hasEvent = false;
    this.#since = undefined;
    return undefined;
  }

  /** Without quorum or a ticket, another partition or site takes over after a fixed time. */
  #isUrgent({ actions }: Transition): boolean {
    if (this.#context.quorum() !== 'held' || actions.some(leadsToFencing)) return true;
    const stops = actions.some(({ operation }) => operation === 'stop' || operation === 'demote');
    return stops && lacksTicket(this.#context.cib(), Math.floor(this.#wallClock() / 1000));
  }
}

/** A lost remote node is fenced only after the attempts to reconnect have failed. */
function leadsToFencing(action: TransitionAction): boolean {
  const agent = agentName(action);
  return action.kind === 'fence' || (action.operation === 'start' && agent !== undefined && isRemoteAgent(agent));
}

const lacksTicket = ({ configuration, status }: Cib, now: number): boolean =>
  configuration.constraints.some(
    (constraint) =>
      constraint.kind === 'ticket' &&
      !status.tickets.some((ticket) => ticket.id === constraint.ticket && isTicketHeld(ticket, now)),
  );
