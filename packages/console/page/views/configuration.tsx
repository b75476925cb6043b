/** What is configured, in the words of `configure show`, and who changed what. Secrets come hidden. */
import type { ConfigurationRow } from '@systole/api';
import {
  type Changes as Changed,
  type ConfigurationText,
  consoleRoutes,
  type Difference as Differs,
} from '@systole/api/console';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { memo } from '../memo.ts';
import { addressOf, choose } from '../place.ts';
import { timeOf } from '../times.ts';
import { Act } from './act.tsx';
import { Command, Heading, useAnswer } from './common.tsx';
import { Difference } from './difference.tsx';

/** Of the changes, before others are asked for. */
const shownMax = 5;

interface Properties {
  readonly chosen: URLSearchParams;
  /** The version of the configuration. */
  readonly present: string;
  readonly mayConfigure: boolean;
  readonly now: number;
}

export function Configuration({ chosen, present, mayConfigure, now }: Properties): JSX.Element {
  // Who comes for one statement sees that first.
  const [isSearched] = useState(chosen.has('find'));
  const changes = <Changes present={present} wanted={chosen.get('change') ?? undefined} now={now} />;
  return (
    <>
      <Heading>Configuration</Heading>
      {mayConfigure ? (
        <a class="button" href="/edit">
          Add…
        </a>
      ) : (
        <p class="quiet">
          To change it from here: <Command text="systole console enable --may configure" />
        </p>
      )}
      <div class="columns">
        {!isSearched && changes}
        <Statements present={present} mayConfigure={mayConfigure} wanted={chosen.get('find') ?? ''} />
        {isSearched && changes}
      </div>
    </>
  );
}

function Statements({
  present,
  wanted,
  mayConfigure,
}: Pick<Properties, 'present' | 'mayConfigure'> & { readonly wanted: string }): JSX.Element {
  const { answer, problem } = useAnswer<ConfigurationText>(consoleRoutes.configuration, present);
  const words = wanted.toLowerCase().split(/\s+/);
  const found = (answer?.items ?? []).filter(({ text }) => words.every((word) => text.toLowerCase().includes(word)));
  return (
    <section aria-labelledby="statements" class="first">
      <div class="title">
        <h2 id="statements">
          Statements <span class="count">{answer === undefined ? '' : found.length}</span>
        </h2>
        <input
          type="search"
          placeholder="Find"
          aria-label="Find statements by any of their words"
          value={wanted}
          onInput={(event) => choose({ find: event.currentTarget.value })}
        />
      </div>
      {problem !== undefined && <p>{problem}</p>}
      {answer === undefined && problem === undefined && <p class="quiet">The node is asked…</p>}
      <ul class="statements">
        {found.map(({ id, kind, text }) => (
          <Statement
            key={`${kind} ${id}`}
            id={id}
            text={text}
            editAt={mayConfigure ? addressOf('/edit', { kind, id }) : ''}
          />
        ))}
      </ul>
      {answer !== undefined && found.length === 0 && (
        <p>{answer.items.length === 0 ? 'Nothing is configured yet.' : `No statement has “${wanted}”.`}</p>
      )}
    </section>
  );
}

/** A thousand of them stand there while somebody types. */
const Statement = memo(({ id, text, editAt }: Readonly<Record<'id' | 'text' | 'editAt', string>>) => (
  <li>
    <code>{text}</code>
    {editAt !== '' && (
      <a href={editAt} aria-label={`Change ${id}`}>
        Change
      </a>
    )}
  </li>
));

function Changes({
  present,
  wanted,
  now,
}: {
  readonly present: string;
  readonly wanted: string | undefined;
  readonly now: number;
}): JSX.Element {
  const [isWhole, setIsWhole] = useState(false);
  const { answer, problem } = useAnswer<Changed>(consoleRoutes.changes, present);
  const changes = (answer?.changes ?? []).toReversed();
  const isWanted = ({ version }: ConfigurationRow): boolean => String(version.epoch) === wanted;
  const shown = isWhole || changes.slice(shownMax).some(isWanted) ? changes : changes.slice(0, shownMax);
  return (
    <section aria-labelledby="changes" class="second">
      <h2 id="changes">
        Changes <span class="count">{answer === undefined ? '' : changes.length}</span>
      </h2>
      {problem !== undefined && <p>{problem}</p>}
      {answer !== undefined && changes.length === 0 && <p>None yet.</p>}
      <ul class="changes">
        {shown.map((change, place) => (
          <Change
            key={change.version.epoch}
            change={change}
            isOpenAtFirst={isWanted(change)}
            isLast={place === 0}
            now={now}
          />
        ))}
      </ul>
      {shown.length < changes.length && (
        <button type="button" onClick={() => setIsWhole(true)}>
          {changes.length - shown.length} earlier ones
        </button>
      )}
    </section>
  );
}

function Change({
  change,
  isOpenAtFirst,
  isLast,
  now,
}: {
  readonly change: ConfigurationRow;
  readonly isOpenAtFirst: boolean;
  readonly isLast: boolean;
  readonly now: number;
}): JSX.Element {
  const [isOpen, setIsOpen] = useState(isOpenAtFirst);
  const { version, at, user, command } = change;
  const time = at * 1000;
  return (
    <li>
      <details open={isOpenAtFirst} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
        <summary>
          <time dateTime={new Date(time).toISOString()}>{timeOf(time, now)}</time> <strong>{user}</strong>{' '}
          {command ?? 'changed it'}
        </summary>
        {isOpen && <WhatChanged epoch={version.epoch} isLast={isLast} />}
      </details>
    </li>
  );
}

function WhatChanged({ epoch, isLast }: { readonly epoch: number; readonly isLast: boolean }): JSX.Element {
  const { answer, problem } = useAnswer<Differs>(addressOf(consoleRoutes.difference, { epoch }));
  return (
    <>
      {problem !== undefined && <p>{problem}</p>}
      {answer !== undefined &&
        (answer.difference === '' ? <p>No statement is different.</p> : <Difference text={answer.difference} />)}
      <p class="acts">
        <Act label={isLast ? 'Take back' : 'Take this and all later ones back'} draft={{ undo: epoch - 1 }} />
      </p>
    </>
  );
}
