/** Finds the events of a message that later ones in it have made irrelevant, so that its text shows the net change. */
import type { NotifiableEvent } from './notifiable-event.ts';
import { urgencyOf } from './urgency.ts';

export interface Problems {
  /** The key of a lasting problem that the event reports, such as `node/n1` or `outage/web`. */
  readonly problem?: string;
  /** The keys of the problems that are over, if they existed. */
  readonly resolves?: readonly string[];
}

const isStart = (event: NotifiableEvent | undefined): boolean =>
  event?.kind === 'resource' && event.record.operation === 'start';
const isStop = (event: NotifiableEvent | undefined): boolean =>
  event?.kind === 'resource' && event.record.operation === 'stop';

/** Of a resource's successful operations on a node, only the last counts, and none if the resource came and went. */
function overtakenOperations(events: readonly NotifiableEvent[]): readonly NotifiableEvent[] {
  const successes = events.filter((event) => event.kind === 'resource').filter((event) => event.hasSucceeded);
  return [...Map.groupBy(successes, ({ resource, node }) => `${resource} ${node}`).values()].flatMap((operations) =>
    isStart(operations[0]) && isStop(operations.at(-1)) ? operations : operations.slice(0, -1),
  );
}

/** A weakness that began and ended within the message, such as a replica that was behind during a reboot. */
function passedWeaknesses(
  events: readonly NotifiableEvent[],
  problemsOf: (event: NotifiableEvent) => Problems,
): readonly NotifiableEvent[] {
  return events.flatMap((event, index) => {
    const { problem } = problemsOf(event);
    if (problem === undefined || urgencyOf(event) !== 'weakness') return [];
    const end = events.slice(index + 1).find((later) => problemsOf(later).resolves?.includes(problem));
    return end === undefined ? [] : [event, end];
  });
}

export const overtakenEvents = (
  events: readonly NotifiableEvent[],
  problemsOf: (event: NotifiableEvent) => Problems,
): ReadonlySet<NotifiableEvent> => new Set([...overtakenOperations(events), ...passedWeaknesses(events, problemsOf)]);
