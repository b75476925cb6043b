/** A list of cluster events. */
import type { TimelineRow } from '@systole/api';
import type { JSX } from 'preact';
import { useCluster } from '../cluster.ts';
import { dayOf, exactTimeOf, timeOf } from '../format.ts';
import { urlOf } from '../router.ts';
import { StatusIcon } from './status.tsx';

interface Props {
  /** Newest first. */
  readonly rows: readonly TimelineRow[];
  /** Names the reporting nodes of each event that not all members reported. */
  readonly showsReporters?: boolean;
  /** For lists without a heading for each day. */
  readonly showsDates?: boolean;
}

export function Events({ rows, showsReporters = false, showsDates = false }: Props): JSX.Element {
  const { status, now } = useCluster();
  const members = status.nodes.filter(({ kind, state }) => kind === 'member' && state === 'online');
  return (
    <ul class="events">
      {rows.map(({ at, level, event, text, fields, tellers }, index) => {
        const [, epoch] = event === 'cib.changed' ? (/^\d+\.(\d+)\./.exec(String(fields['version'])) ?? []) : [];
        return (
          <li key={`${at} ${rows.length - index}`}>
            <time dateTime={new Date(at).toISOString()}>
              {showsDates && dayOf(at, now) !== 'Today' ? timeOf(at, now) : exactTimeOf(at)}
            </time>
            {level === 'info' ? <span class="dot" /> : <StatusIcon tone={level === 'error' ? 'error' : 'warning'} />}
            <span>
              {level !== 'info' && <span class="visually-hidden">{level === 'error' ? 'Error' : 'Warning'}: </span>}
              {text} {epoch !== undefined && <a href={urlOf('/configuration', { change: epoch })}>Diff</a>}
              {showsReporters && tellers.length < members.length && (
                <span class="muted"> reported by {tellers.join(', ')}</span>
              )}
            </span>
          </li>
        );
      })}
    </ul>
  );
}
