/** A picture of the periods to which a service can be restored, from the oldest until now. */
import type { ComponentChildren, JSX } from 'preact';
import { momentOf } from '../format.ts';
import type { Period } from '../model/periods.ts';

interface Props {
  /** Oldest first, and at least one. */
  readonly periods: readonly Period[];
  readonly span: Period;
  /** A slider to lay over the picture. */
  readonly children?: ComponentChildren;
}

export function RestorableStrip({ periods, span, children }: Props): JSX.Element {
  const percentOf = (ms: number): string => `${(100 * ms) / Math.max(1, span.to - span.from)}%`;
  return (
    <div>
      <div class="restorable">
        {periods.map(({ from, to }) => (
          <span key={from} style={{ left: percentOf(from - span.from), width: percentOf(to - from) }} />
        ))}
        {children}
      </div>
      <div class="split legend" aria-hidden="true">
        <span>{momentOf(span.from)}</span>
        <span>now</span>
      </div>
      <p>Restorable {periods.map(({ from, to }) => `from ${momentOf(from)} to ${momentOf(to)}`).join(', or ')}.</p>
    </div>
  );
}
