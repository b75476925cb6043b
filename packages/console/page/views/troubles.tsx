/** What is wrong, since when, why, and what to do. */
import type { Trouble } from '@systole/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { addressOf, pathTo } from '../place.ts';
import { spanOf, timeOf } from '../times.ts';
import { Cures } from './act.tsx';
import { Sign, type Tone } from './common.tsx';

const tones: Readonly<Record<Trouble['level'], Tone>> = { error: 'bad', warning: 'warn', note: 'note' };
const words: Readonly<Record<Trouble['level'], string>> = { error: 'Error', warning: 'Warning', note: 'Note' };

/** With more than these, each kind is told once and the rest of it folded: one kind must not push another out of sight. */
const shownMax = 8;

interface Properties {
  readonly troubles: readonly Trouble[];
  readonly now: number;
  /** What the page is about anyway: no link leads there. */
  readonly here?: string;
}

export function Troubles({ troubles, now, here = '' }: Properties): JSX.Element {
  if (here === '' && !troubles.some(({ level }) => level !== 'note')) {
    return (
      <>
        <p class="calm">
          <Sign tone="good" /> Everything is as it should be.
        </p>
        <List troubles={troubles} now={now} here={here} />
      </>
    );
  }
  if (troubles.length <= shownMax) return <List troubles={troubles} now={now} here={here} />;
  return (
    <>
      {[...Map.groupBy(troubles, ({ level, code }) => `${level} ${code}`)].map(([kind, alike]) => (
        <Alike key={kind} troubles={alike} now={now} here={here} />
      ))}
    </>
  );
}

function Alike({ troubles, ...rest }: Required<Properties>): JSX.Element {
  const [isOpen, setIsOpen] = useState(false);
  return (
    <>
      <List troubles={troubles.slice(0, 1)} {...rest} />
      {troubles.length > 1 && (
        <details class="alike" onToggle={(event) => setIsOpen(event.currentTarget.open)}>
          <summary>{troubles.length - 1} more like this</summary>
          {isOpen && <List troubles={troubles.slice(1)} {...rest} />}
        </details>
      )}
    </>
  );
}

const List = ({ troubles, now, here }: Required<Properties>): JSX.Element => (
  <ul class="troubles">
    {troubles.map((trouble) => (
      <One
        key={`${trouble.code} ${trouble.about.resource} ${trouble.about.node} ${trouble.text}`}
        {...trouble}
        now={now}
        here={here}
      />
    ))}
  </ul>
);

function One({
  level,
  text,
  cause,
  since,
  advice,
  about,
  cures,
  now,
  here,
}: Trouble & Omit<Required<Properties>, 'troubles'>): JSX.Element {
  const { resource, node } = about;
  return (
    <li class={tones[level]}>
      <p class="what">
        <Sign tone={tones[level]} />
        <strong>
          <span class="hidden">{words[level]}: </span>
          {text}
        </strong>
        {since !== undefined && (
          <time dateTime={new Date(since).toISOString()}>
            since {timeOf(since, now)}, {spanOf(now - since)}
          </time>
        )}
      </p>
      {cause !== undefined && <p>{cause}</p>}
      {advice !== undefined && <p>{advice}</p>}
      <Cures cures={cures} />
      {(resource ?? node) !== undefined && (
        <a href={addressOf('/timeline', { about: resource ?? node, at: since })}>What happened?</a>
      )}{' '}
      {resource !== undefined && resource !== here && <a href={pathTo('resource', resource)}>Why? {resource}</a>}
      {resource === undefined && node !== undefined && node !== here && (
        <a href={pathTo('node', node)}>More about {node}</a>
      )}
    </li>
  );
}
