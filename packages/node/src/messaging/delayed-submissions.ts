/**
 * Gives local messaging the one property of the messaging thread that matters to the order of events: a submission takes time
 * to get there, so it can be rejected for a view whose successor the node is already using.
 */
import { type Instant, later } from '@systole/kernel';
import type { EngineEffect, EngineInput } from '@systole/messaging';
import type { MessagingPort } from '../context/node-start.ts';

interface Delayed {
  readonly due: Instant;
  readonly input: Extract<EngineInput, { type: 'submit' }>;
  readonly view: number | undefined;
}

export function withDelayedSubmissions(port: MessagingPort, delayMs: () => number): MessagingPort {
  const delayed: Delayed[] = [];
  let viewNumber: number | undefined;

  const step = (input: EngineInput, now: Instant): readonly EngineEffect[] => {
    const effects = port.step(input, now);
    for (const effect of effects) if (effect.type === 'view') viewNumber = effect.view.tag.number;
    return effects;
  };
  const submit = ({ input, view }: Delayed, now: Instant): readonly EngineEffect[] =>
    view === undefined || view === viewNumber
      ? step(input, now)
      : [{ type: 'rejected', handle: input.handle, reason: 'viewEnded' }];

  return {
    ...port,
    step: (input, now, view) => {
      if (input.type === 'submit' && (delayed.length > 0 || delayMs() > 0)) {
        delayed.push({ due: later(now, delayMs()), input, view });
        return [];
      }
      if (delayed.length === 0) return step(input, now);
      // Inputs from the node keep their order: it leaves only after what it has submitted.
      const waiting = input.type === 'leave' ? -1 : delayed.findIndex(({ due }) => due > now);
      const arrived = delayed.splice(0, waiting < 0 ? delayed.length : waiting);
      return [...arrived.flatMap((each) => submit(each, now)), ...step(input, now)];
    },
    wakeAt: () => Math.min(port.wakeAt(), delayed[0]?.due ?? Infinity) as Instant,
  };
}
