/** The configuration as `configure show` prints it, and the history of changes. The daemon masks secrets. */
import {
  type Changes,
  type CommandRow,
  type ConfigurationText,
  consoleRoutes,
  type Difference,
} from '@systole/api/console';
import { History as HistoryIcon, Plus, Undo2 } from 'lucide';
import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { CeilingContext, useCluster, useMayConfigure } from '../cluster.ts';
import { Action } from '../components/action.tsx';
import { Diff } from '../components/diff.tsx';
import { Filters, SearchField } from '../components/fields.tsx';
import { Icon } from '../components/icon.tsx';
import { Card, PageHeader, Pending, usePaged } from '../components/layout.tsx';
import { Command, Message } from '../components/text.tsx';
import { timeOf } from '../format.ts';
import { useConfigurationVersion, useQuery } from '../hooks.ts';
import { resultStyles } from '../model/services.ts';
import { updateQuery, urlOf } from '../router.ts';

export function Configuration({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const mayConfigure = useMayConfigure();
  const isLimitedByNode = useContext(CeilingContext) === 'operate';
  const find = query.get('find') ?? '';
  const linkedEpoch = query.get('change') ?? undefined;
  const hint = (
    <>
      To allow editing here, run <Command text="systole console enable --may configure" />
    </>
  );
  return (
    <>
      <PageHeader title="Configuration" description={isLimitedByNode ? hint : undefined}>
        <Filters>
          <SearchField label="Search statements" value={find} onChange={(value) => updateQuery({ find: value })} />
          {mayConfigure && (
            <a class="button primary" href="/edit">
              <Icon of={Plus} /> Add
            </a>
          )}
        </Filters>
      </PageHeader>
      <div class={linkedEpoch === undefined ? 'columns' : 'columns reversed'}>
        {linkedEpoch !== undefined && <History linkedEpoch={linkedEpoch} />}
        <Statements find={find} mayConfigure={mayConfigure} />
        {linkedEpoch === undefined && <History linkedEpoch={undefined} />}
      </div>
    </>
  );
}

function Statements({ find, mayConfigure }: { readonly find: string; readonly mayConfigure: boolean }): JSX.Element {
  const query = useQuery<ConfigurationText>(consoleRoutes.configuration, useConfigurationVersion());
  const words = find.toLowerCase().split(/\s+/);
  const found = (query.data?.items ?? []).filter(({ text }) =>
    words.every((word) => text.toLowerCase().includes(word)),
  );
  const { shown, more } = usePaged(found, 50);
  return (
    <Card title="Statements" aside={<span class="muted">{query.data === undefined ? '' : found.length}</span>}>
      <Pending query={query} />
      <ul class="rows statements">
        {shown.map(({ id, kind, text }) => (
          <li key={`${kind} ${id}`}>
            <Statement text={text} />
            {mayConfigure && (
              <a href={urlOf('/edit', { kind, id })} aria-label={`Edit ${id}`}>
                Edit
              </a>
            )}
          </li>
        ))}
      </ul>
      {more}
      {query.data !== undefined && found.length === 0 && (
        <p class="muted">
          {query.data.items.length === 0 ? 'Nothing is configured yet.' : `No statement contains “${find}”.`}
        </p>
      )}
    </Card>
  );
}

/** Highlights the keyword and the id. */
function Statement({ text }: { readonly text: string }): JSX.Element {
  const [, comments, keyword, id, rest = text] = /^((?:#.*\n)*)(\S+)( [^\s=]+(?=\s|$))?([^]*)$/.exec(text) ?? [];
  return (
    <code>
      <span class="muted">{comments}</span>
      <span class="keyword">{keyword}</span>
      <strong>{id}</strong>
      {rest}
    </code>
  );
}

function History({ linkedEpoch }: { readonly linkedEpoch: string | undefined }): JSX.Element {
  const query = useQuery<Changes>(consoleRoutes.changes, useConfigurationVersion());
  const changes = (query.data?.changes ?? []).toReversed();
  const linked = changes.find(({ epochs }) => epochs.includes(Number(linkedEpoch)));
  const { shown, more } = usePaged(changes, 8);
  return (
    <Card title="Changes">
      <Pending query={query} />
      {query.data !== undefined && changes.length === 0 && <p class="muted">No changes yet.</p>}
      <ul class="rows">
        {(linked === undefined || shown.includes(linked) ? shown : [...shown, linked]).map((change) => (
          <Change
            key={change.version.epoch}
            change={change}
            isLinked={change === linked}
            isLatest={change === changes[0]}
          />
        ))}
      </ul>
      {more}
    </Card>
  );
}

interface ChangeProps {
  readonly change: CommandRow;
  readonly isLinked: boolean;
  readonly isLatest: boolean;
}

function Change({ change, isLinked, isLatest }: ChangeProps): JSX.Element {
  const { at, user, command, outcome } = change;
  const [isOpen, setIsOpen] = useState(isLinked);
  const { now } = useCluster();
  return (
    <li>
      <details open={isLinked} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
        <summary>
          <time dateTime={new Date(at * 1000).toISOString()}>{timeOf(at * 1000, now)}</time> <strong>{user}</strong>{' '}
          {command ?? 'changed the configuration'}
          {outcome !== undefined && outcome.result !== 'succeeded' && (
            <strong>: {resultStyles[outcome.result][1]}</strong>
          )}
        </summary>
        {isOpen && <ChangeDetails change={change} isLatest={isLatest} />}
      </details>
    </li>
  );
}

function ChangeDetails({ change, isLatest }: Omit<ChangeProps, 'isLinked'>): JSX.Element {
  const { epoch } = change.version;
  const { epochs, undoEpoch, whyNoUndo, outcome } = change;
  const what = undoEpoch < epoch - 1 ? 'this whole command' : 'this change';
  const query = useQuery<Difference>(urlOf(consoleRoutes.difference, { epoch, first: epochs[0] }));
  const { difference } = query.data ?? {};
  return (
    <div class="stack">
      {outcome?.cause !== undefined && (
        <p class="lines">
          <Message text={outcome.cause} />
        </p>
      )}
      <Pending query={query} />
      {difference !== undefined && (difference === '' ? <p>No statement changed.</p> : <Diff text={difference} />)}
      {whyNoUndo === undefined ? (
        <div class="actions">
          <Action label={`Undo ${what}`} icon={Undo2} does={{ revert: epoch }} />
          {!isLatest && (
            <Action label="Undo this and all later changes" icon={HistoryIcon} does={{ undo: undoEpoch }} />
          )}
        </div>
      ) : (
        <p>
          <Message text={whyNoUndo} />
        </p>
      )}
    </div>
  );
}
