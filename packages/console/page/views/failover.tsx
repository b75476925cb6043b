/** One failover: who was without which service, and what the time went into, as bars that are also a table. */
import type { Failover, FailoverPhase } from '@systole/api';
import type { ComponentChildren, JSX } from 'preact';
import { exactTimeOf, lengthOf } from '../times.ts';
import { Columns, Command } from './common.tsx';

export function OneFailover({
  failover,
  isOpen,
  children,
}: {
  readonly failover: Failover;
  readonly isOpen: boolean;
  /** Its events. */
  readonly children: ComponentChildren;
}): JSX.Element {
  const { id, from, to, cause, phases, outages } = failover;
  return (
    <details class="failover" open={isOpen}>
      <summary>
        <time dateTime={new Date(from).toISOString()}>{exactTimeOf(from)}</time> <strong>{cause}</strong>
        <span class="quiet"> {withoutWhat(failover)}</span>
      </summary>
      <Phases phases={phases} wholeMs={to - from} />
      {outages.length > 1 && (
        <table>
          <caption>Services that were away</caption>
          <Columns names={['Name', 'For']} />
          <tbody>
            {outages.map(({ resource, ms }) => (
              <tr key={resource}>
                <th scope="row">{resource}</th>
                <td>{lengthOf(ms)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {id.startsWith('tr_') && (
        <p class="quiet">
          Decided from what? In a shell: <Command text={`systole history transition show ${id}`} />
        </p>
      )}
      {children}
    </details>
  );
}

function withoutWhat({ outages, from, to }: Failover): string {
  const [longest] = outages.toSorted((a, b) => b.ms - a.ms);
  if (longest === undefined) return `over in ${lengthOf(to - from)}`;
  const more = outages.length === 1 ? '' : ` and ${outages.length - 1} more`;
  return `${lengthOf(longest.ms)} without ${longest.resource}${more}`;
}

const words: Readonly<Record<FailoverPhase['name'], string>> = {
  detect: 'Notice',
  decide: 'Decide',
  fence: 'Fence',
  stop: 'Stop',
  start: 'Start',
  settle: 'Settle',
};

function Phases({
  phases,
  wholeMs,
}: {
  readonly phases: readonly FailoverPhase[];
  readonly wholeMs: number;
}): JSX.Element | null {
  if (phases.length === 0) return null;
  const longest = Math.max(...phases.map(({ ms }) => ms));
  const share = (ms: number): string => `${(100 * ms) / Math.max(1, wholeMs)}%`;
  let before = 0;
  return (
    <table class="phases">
      <caption>What the time went into</caption>
      <Columns names={['Phase', 'Took', 'With']} />
      <tbody>
        {phases.map(({ name, ms, text }) => {
          const begin = before;
          before += ms;
          return (
            <tr key={name}>
              <th scope="row">{words[name]}</th>
              <td class="number">{ms === longest ? <strong>{lengthOf(ms)}</strong> : lengthOf(ms)}</td>
              <td>
                <span class="bar" aria-hidden="true" style={{ marginLeft: share(begin), width: share(ms) }} />
                {text}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}
