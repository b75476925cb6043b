/**
 * Simulates the one property of the messaging thread that affects event order: submissions take time to arrive, so one
 * can be rejected for an old view while the node is already using the next.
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
      // Preserve the order of the node's inputs: `leave` must follow all earlier submissions.
      const waiting = input.type === 'leave' ? -1 : delayed.findIndex(({ due }) => due > now);
      const arrived = delayed.splice(0, waiting < 0 ? delayed.length : waiting);
      return [...arrived.flatMap((each) => submit(each, now)), ...step(input, now)];
    },
    wakeAt: () => Math.min(port.wakeAt(), delayed[0]?.due ?? Infinity) as Instant,
  };
}
