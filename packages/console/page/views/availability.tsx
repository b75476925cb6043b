/** How long each resource was up, against a target, with its outages; the numbers are those of `systole availability`. */
import type { Availability as Measured } from '@systole/api';
import { type Availabilities, consoleRoutes, monthOf } from '@systole/api/console';
import { Fragment, type JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { csvOf } from '../csv.ts';
import { addressOf, choose, pathTo } from '../place.ts';
import { lengthOf, percentOf, timeOf } from '../times.ts';
import { Choice, Columns, Command, Heading, Sign, useAnswer } from './common.tsx';

const dayMs = 86_400_000;
const spans = {
  '1d': 'a day',
  '7d': '7 days',
  '30d': '30 days',
  '90d': '90 days',
  all: 'all that is remembered',
} as const;
const usual = '30d';
const monthName = new Intl.DateTimeFormat('en-GB', { month: 'long', year: 'numeric' });

/** This one and the eleven before it. */
function months(today: Date): Readonly<Record<string, string>> {
  const firsts = Array.from({ length: 12 }, (_, back) => new Date(today.getFullYear(), today.getMonth() - back));
  return Object.fromEntries(
    firsts.map((day) => [`${day.getFullYear()}-${String(day.getMonth() + 1).padStart(2, '0')}`, monthName.format(day)]),
  );
}

interface Row extends Measured {
  /** Until when it was measured; milliseconds since 1970. */
  readonly until: number;
  /** How long it may have been down; absent without a target. */
  readonly allowedMs?: number;
  readonly isMissed: boolean;
}

export function Availability({
  chosen,
  cluster,
}: {
  readonly chosen: URLSearchParams;
  readonly cluster: string;
}): JSX.Element {
  const since = chosen.get('since') ?? usual;
  const wanted = chosen.get('target') ?? '';
  const target = Number(wanted);
  const isTarget = target > 0 && target <= 100;
  const now = useMemo(() => Date.now(), [since]);
  const days = /^(\d+)d$/.exec(since)?.[1];
  const from = days === undefined ? undefined : now - Number(days) * dayMs;
  const month = monthOf(since);
  const until = Math.min(now, month?.until ?? now);
  const period = month !== undefined ? ` --month ${since}` : days === undefined ? '' : ` --since ${since}`;
  const { answer, problem } = useAnswer<Availabilities>(
    addressOf(consoleRoutes.availability, month ?? { since: from }),
  );
  const rows = (answer?.resources ?? [])
    .map((row): Row => {
      const allowed = isTarget ? { allowedMs: ((until - row.since) * (100 - target)) / 100 } : {};
      return { ...row, until, ...allowed, isMissed: isTarget && row.percent < target };
    })
    .toSorted((a, b) => b.downMs - a.downMs);
  const missed = rows.filter(({ isMissed }) => isMissed).length;
  return (
    <>
      <Heading>Availability</Heading>
      <form class="choices" onSubmit={(event) => event.preventDefault()}>
        <Choice
          label="Over"
          value={since}
          options={{ ...spans, ...months(new Date(now)) }}
          onChange={(span) => choose({ since: span, target: wanted })}
        />
        <label>
          Target in %
          <input
            class="short"
            inputMode="decimal"
            placeholder="99.9"
            value={wanted}
            aria-invalid={wanted !== '' && !isTarget}
            onInput={(event) => choose({ since, target: event.currentTarget.value.trim().replace(',', '.') })}
          />
        </label>
      </form>
      {wanted !== '' && !isTarget && <p role="status">A target is a percentage such as 99.9, not “{wanted}”.</p>}
      {problem !== undefined && <p>{problem}</p>}
      {answer === undefined && problem === undefined && <p class="quiet">The nodes are asked…</p>}
      {answer !== undefined && rows.length === 0 && (
        <p>
          {month === undefined
            ? 'No resources are configured.'
            : 'The nodes remember no resource that ran in that month.'}
        </p>
      )}
      {isTarget && rows.length > 0 && (
        <p class="state">
          <Sign tone={missed === 0 ? 'good' : 'bad'} />{' '}
          {missed === 0 ? `All met ${target} %.` : `${missed} of ${rows.length} missed ${target} %.`}
        </p>
      )}
      {rows.length > 0 && (
        <>
          <table>
            <Columns names={['Name', 'Up', 'Outages']} />
            <tbody>
              {rows.map((row) => (
                <One key={row.resource} row={row} />
              ))}
            </tbody>
          </table>
          <p>
            <Save name={`${cluster}-availability.csv`} text={() => summaryCsv(rows)}>
              Save as CSV
            </Save>
            <Save name={`${cluster}-outages.csv`} text={() => outagesCsv(rows)}>
              Save the outages
            </Save>
          </p>
          <p class="quiet">
            What was stopped on purpose counts as down, too. In a shell:{' '}
            <Command text={`systole availability${period}${isTarget ? ` --target ${target}` : ''}`} />
          </p>
        </>
      )}
    </>
  );
}

function One({ row }: { readonly row: Row }): JSX.Element {
  const [isOpen, setIsOpen] = useState(false);
  const { resource, percent, downMs, outages, allowedMs, isMissed, since } = row;
  const times = outages.length === 1 ? '1 outage' : `${outages.length} outages`;
  return (
    <Fragment>
      <tr>
        <th scope="row">
          <a href={pathTo('resource', resource)}>{resource}</a>
        </th>
        <td>
          {allowedMs !== undefined && (
            <>
              <Sign tone={isMissed ? 'bad' : 'good'} />
              <span class="hidden">{isMissed ? 'missed: ' : 'met: '}</span>
            </>
          )}
          <span class="number">{percentOf(percent)}</span>
        </td>
        <td>
          {outages.length === 0 ? (
            'none'
          ) : (
            <button type="button" class="small" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
              {times}, {lengthOf(downMs)}
            </button>
          )}
          {allowedMs !== undefined && <span class="quiet"> {lengthOf(allowedMs)} allowed</span>}
        </td>
      </tr>
      {isOpen && (
        <tr>
          <td colSpan={3}>
            <ul class="events">
              {outages.toReversed().map(({ from, to, cause }) => (
                <li key={from}>
                  <a href={addressOf('/timeline', { about: resource, at: Math.round(from) })}>
                    {timeOf(from, Date.now())}
                  </a>{' '}
                  <strong>{lengthOf(to - from)}</strong> {cause}
                </li>
              ))}
            </ul>
            <p class="quiet">Measured since {timeOf(since, Date.now())}.</p>
          </td>
        </tr>
      )}
    </Fragment>
  );
}

const iso = (at: number): string => new Date(at).toISOString();

const summaryCsv = (rows: readonly Row[]): string =>
  csvOf([
    ['resource', 'since', 'until', 'percent', 'outages', 'down_seconds', 'mean_repair_seconds'],
    ...rows.map(({ resource, since, until, percent, outages, downMs, meanRepairMs }) => [
      resource,
      iso(since),
      iso(until),
      percent,
      outages.length,
      downMs / 1000,
      meanRepairMs === undefined ? '' : meanRepairMs / 1000,
    ]),
  ]);

const outagesCsv = (rows: readonly Row[]): string =>
  csvOf([
    ['resource', 'from', 'to', 'seconds', 'cause'],
    ...rows.flatMap(({ resource, outages }) =>
      outages.map(({ from, to, cause }) => [resource, iso(from), iso(to), (to - from) / 1000, cause]),
    ),
  ]);

function Save({
  name,
  text,
  children,
}: {
  readonly name: string;
  readonly text: () => string;
  readonly children: string;
}): JSX.Element {
  const save = (): void => {
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([text()], { type: 'text/csv;charset=utf-8' }));
    link.download = name;
    link.click();
    URL.revokeObjectURL(link.href);
  };
  return (
    <button type="button" class="button" onClick={save}>
      {children}
    </button>
  );
}
