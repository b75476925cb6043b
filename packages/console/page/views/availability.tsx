/** Availability of each service against a target, as a strip of days. The numbers are those of `systole availability`. */
import type { Availability as Measured } from '@systole/api';
import { outageCount, verdictOn } from '@systole/api/availability';
import { type Availabilities, consoleRoutes, monthOf } from '@systole/api/console';
import { CalendarCheck, Download } from 'lucide';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useCluster } from '../cluster.ts';
import { Filters, SearchField, Select } from '../components/fields.tsx';
import { Icon } from '../components/icon.tsx';
import { Empty, ErrorMessage, PageHeader, Pending, ShortList, usePaged } from '../components/layout.tsx';
import { Badge, StatusIcon } from '../components/status.tsx';
import { Command } from '../components/text.tsx';
import { clockOf, countOf, dateOf, durationOf, percentOf, timeOf } from '../format.ts';
import { useOutageVersion, useQuery } from '../hooks.ts';
import { outagesCsv, summaryCsv } from '../model/csv.ts';
import { type Period, periodsOf, rate } from '../model/periods.ts';
import { pathTo, updateQuery, urlOf } from '../router.ts';

const [minuteMs, dayMs] = [60_000, 86_400_000];
const spans = [
  ['1d', 'Last 24 hours'],
  ['7d', 'Last 7 days'],
  ['30d', 'Last 30 days'],
  ['90d', 'Last 90 days'],
  ['all', 'All history'],
] as const;
const defaults = { span: '30d', target: 99.9 };
const monthName = new Intl.DateTimeFormat('en-GB', { month: 'long', year: 'numeric' });

/** The current month and the thirteen before it. */
const recentMonths = (today: Date): readonly (readonly [string, string])[] =>
  Array.from({ length: 14 }, (_, back) => {
    const first = new Date(today.getFullYear(), today.getMonth() - back);
    return [`${first.getFullYear()}-${String(first.getMonth() + 1).padStart(2, '0')}`, monthName.format(first)];
  });

export function Availability({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const { status, now } = useCluster();
  const { cluster } = status;
  const span = query.get('since') ?? defaults.span;
  const [typed, find] = [query.get('target') ?? '', query.get('find') ?? ''];
  const isValid = Number(typed) > 0 && Number(typed) <= 100;
  const target = isValid ? Number(typed) : defaults.target;
  const days = /^(\d+)d$/.exec(span)?.[1];
  const month = monthOf(span);
  const since = month?.since ?? (days === undefined ? undefined : now - (now % minuteMs) - Number(days) * dayMs);
  const measured = useQuery<Availabilities>(urlOf(consoleRoutes.availability, month ?? { since }), useOutageVersion());
  const until = Math.min(measured.data?.at ?? now, month?.until ?? Infinity);
  const rows = (measured.data?.resources ?? []).toSorted((a, b) => b.downMs - a.downMs);
  const verdicts = rows.map((row) => verdictOn(row, target, since));
  const missed = verdicts.filter((one) => one === 'missed').length;
  const isMet = verdicts.every((one) => one === 'met');
  const unit = span === '1d' ? 'hour' : 'day';
  const periods = periodsOf(
    { from: since ?? Math.min(until - dayMs, ...rows.map((row) => row.since)), to: until },
    unit,
  );
  const { shown, more } = usePaged(
    rows.filter(({ resource }) => resource.toLowerCase().includes(find.trim().toLowerCase())),
    20,
  );
  const option = month !== undefined ? ` --month ${span}` : days === undefined ? '' : ` --since ${span}`;
  const badge = rows.length > 0 && (
    <Badge tone={isMet ? 'ok' : missed === 0 ? 'neutral' : 'error'}>
      {isMet
        ? `All met ${target}%`
        : missed === 0
          ? `None missed ${target}%, but data is incomplete`
          : `${missed} of ${rows.length} missed ${target}%`}
    </Badge>
  );
  return (
    <>
      <PageHeader title="Availability" badge={badge}>
        <Filters>
          {rows.length > 10 && (
            <SearchField label="Search services" value={find} onChange={(value) => updateQuery({ find: value })} />
          )}
          <label class="inline">
            Target (%)
            <input
              class="short"
              inputMode="decimal"
              placeholder={String(defaults.target)}
              value={typed}
              aria-invalid={typed !== '' && !isValid}
              onInput={(event) => updateQuery({ target: event.currentTarget.value.trim().replace(',', '.') })}
            />
          </label>
          <Select
            label="Period"
            value={span}
            options={[...spans, ...recentMonths(new Date(now))]}
            onChange={(value) => updateQuery({ since: value })}
          />
        </Filters>
      </PageHeader>
      {typed !== '' && !isValid && (
        <ErrorMessage text={`the target must be a percentage such as 99.9, not “${typed}”`} />
      )}
      <Pending query={measured} />
      {measured.data !== undefined && (
        <div class="card flush">
          {shown.length === 0 && <Empty icon={CalendarCheck}>No matching service has run in this period.</Empty>}
          <ul class="strips">
            {shown.map((row) => (
              <Strip
                key={row.resource}
                row={row}
                verdict={verdictOn(row, target, since)}
                periods={periods}
                unit={unit}
                target={target}
                until={until}
              />
            ))}
          </ul>
          <div class="card-footer">
            <p class="legend">
              {(
                [
                  ['ok', 'no outage'],
                  ['warning', 'outage within the target'],
                  ['error', 'target missed'],
                  ['unknown', 'no data'],
                ] as const
              ).map(([tone, text]) => (
                <span key={tone}>
                  <span class={`dot ${tone}`} /> {text}
                </span>
              ))}
            </p>
            {more}
          </div>
        </div>
      )}
      {rows.length > 0 && (
        <>
          <div class="actions">
            <Export label="Export summary" name={`${cluster}-availability.csv`} text={() => summaryCsv(rows, until)} />
            <Export label="Export outages" name={`${cluster}-outages.csv`} text={() => outagesCsv(rows)} />
            <Command text={`systole availability${option} --target ${target}`} />
          </div>
          <p class="muted">Planned stops also count as downtime.</p>
        </>
      )}
    </>
  );
}

interface StripProps {
  readonly row: Measured;
  readonly verdict: keyof typeof verdictViews;
  readonly periods: readonly Period[];
  readonly unit: 'hour' | 'day';
  readonly target: number;
  readonly until: number;
}

const ratingTones = { unknown: 'unknown', up: 'ok', met: 'warning', missed: 'error' } as const;

const verdictViews = {
  met: ['ok', 'Target met'],
  missed: ['error', 'Target missed'],
  partial: ['neutral', 'Partial data'],
  unknown: ['neutral', 'Not enough data'],
} as const;

function Strip({ row, verdict, periods, unit, target, until }: StripProps): JSX.Element {
  const [isOpen, setIsOpen] = useState(false);
  const { resource, percent, downMs, outages, since, removedAt } = row;
  const [tone, label] = verdictViews[verdict];
  const allowedMs = (Math.max(0, Math.min(until, removedAt ?? until) - since) * (100 - target)) / 100;
  const format = unit === 'hour' ? clockOf : dateOf;
  return (
    <li>
      <div class="split">
        {removedAt === undefined ? (
          <a href={pathTo('resource', resource)}>{resource}</a>
        ) : (
          <span>
            {resource} <small class="muted">removed {timeOf(removedAt, Date.now())}</small>
          </span>
        )}
        <strong>
          <StatusIcon tone={tone} />
          <span class="visually-hidden">{label}: </span> {row.measuredMs === 0 ? 'No data' : percentOf(percent)}
        </strong>
      </div>
      <div class="strip" aria-hidden="true">
        {periods.map((period) => {
          const { from, rating, downMs: ms } = rate(period, row, target);
          const text = rating === 'unknown' ? 'no data' : ms === 0 ? 'no outage' : `${durationOf(ms)} down`;
          return <span key={from} class={ratingTones[rating]} title={`${format(from)}: ${text}`} />;
        })}
      </div>
      <div class="split legend">
        <span>{format(periods[0]?.from ?? until)}</span>
        {outages.length === 0 ? (
          <span>No outages</span>
        ) : (
          <button type="button" class="link" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
            {countOf(outageCount(outages), 'outage')}, {durationOf(downMs)} of {durationOf(allowedMs)} allowed
          </button>
        )}
        <span>{format(until - 1)}</span>
      </div>
      {isOpen && (
        <>
          <ShortList>
            {outages.toReversed().map(({ from, to, cause, isEstimated }) => (
              <li key={from}>
                <a href={urlOf('/timeline', { about: resource, at: Math.round(from) })}>{timeOf(from, Date.now())}</a>{' '}
                <strong>{durationOf(to - from)}</strong> {isEstimated === true && '(estimated) '}
                {cause}
              </li>
            ))}
          </ShortList>
          <p class="legend">Measured since {timeOf(since, Date.now())}.</p>
        </>
      )}
    </li>
  );
}

function Export({
  label,
  name,
  text,
}: {
  readonly label: string;
  readonly name: string;
  readonly text: () => string;
}): JSX.Element {
  const download = (): void => {
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([text()], { type: 'text/csv;charset=utf-8' }));
    link.download = name;
    link.click();
    URL.revokeObjectURL(link.href);
  };
  return (
    <button type="button" class="button" onClick={download}>
      <Icon of={Download} /> {label}
    </button>
  );
}
