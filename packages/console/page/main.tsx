/** The console: one page that follows the cluster, and shows what the address asks for. */
import { type JSX, render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { post } from './interface.ts';
import { OpenDraft, type Proposal } from './open-draft.ts';
import { type Place, usePlace } from './place.ts';
import { type Known, Session } from './session.ts';
import { OpenDrafts } from './views/act.tsx';
import { Availability } from './views/availability.tsx';
import { Heading } from './views/common.tsx';
import { Configuration } from './views/configuration.tsx';
import { DraftDialog } from './views/draft.tsx';
import { Edit } from './views/edit.tsx';
import { Node } from './views/node.tsx';
import { Notices } from './views/notices.tsx';
import { Now } from './views/now.tsx';
import { Resource } from './views/resource.tsx';
import { SignIn } from './views/sign-in.tsx';
import { Spoken } from './views/spoken.tsx';
import { Timeline } from './views/timeline.tsx';
import { Wall } from './views/wall.tsx';

const session = new Session();

function useKnown(): Known {
  const [known, setKnown] = useState(session.known);
  useEffect(() => session.listen(() => setKnown(session.known)), []);
  return known;
}

/** One at a time, whatever page is shown. */
function useDraft(): {
  readonly draft: OpenDraft | undefined;
  readonly open: (proposal: Proposal) => void;
  readonly close: () => void;
} {
  const [draft, setDraft] = useState<OpenDraft>();
  const [, setStage] = useState<OpenDraft['stage']>();
  useEffect(() => session.listen(() => draft?.look()), [draft]);
  const open = (proposal: Proposal): void => {
    const status = (): Known['status'] => session.known.status;
    const pause = (): Promise<unknown> => new Promise((go) => setTimeout(go, 1000));
    const next = new OpenDraft(proposal, { post, status, now: Date.now, pause }, () => setStage(next.stage));
    setDraft(next);
  };
  return { draft, open, close: () => setDraft(undefined) };
}

/** Ages of things grow while nothing else happens. */
function useNow(): number {
  const [now, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 30_000);
    return () => clearInterval(timer);
  }, []);
  return Math.max(now, Date.now());
}

function App(): JSX.Element {
  const known = useKnown();
  const { place, chosen } = usePlace();
  const now = useNow();
  const { draft, open, close } = useDraft();
  const { phase, status, hello, ways, silentSince, problem, events } = known;
  const errors = status?.troubles.filter(({ level }) => level === 'error') ?? [];
  const name = titleOf(place);
  useEffect(() => {
    document.title = `${errors.length === 0 ? '' : `✖ ${errors.length} · `}${name}${status?.cluster ?? 'Systole'}`;
  });
  useEffect(() => {
    if (known.isOutdated === true && draft === undefined && place.page !== 'edit') location.reload();
  });
  if (phase === 'signIn')
    return <SignIn ways={ways} done={() => session.signedIn()} {...(problem === undefined ? {} : { problem })} />;
  if (status === undefined || hello === undefined) return <Loading {...(problem === undefined ? {} : { problem })} />;
  if (place.page === 'now' && chosen.has('wall')) return <Wall status={status} silentSince={silentSince} />;
  const configured = status.cibVersion.replace(/\.\d+$/, '');
  const online = status.nodes.filter(({ state }) => state === 'online').length;
  return (
    <OpenDrafts.Provider value={silentSince === undefined ? open : undefined}>
      <header>
        <a href="/" class="home">
          {status.cluster}
        </a>
        <span class="facts">
          {hello.node} answers · {online} of {status.nodes.length} nodes ·{' '}
          {status.quorate ? 'quorum' : <strong class="bad">no quorum</strong>}
        </span>
        <Pages page={place.page} />
        <User name={hello.user} />
      </header>
      <Notices {...known} hello={hello} status={status} urlAt={(url) => session.urlAt(url)} />
      <Spoken troubles={status.troubles} />
      <main key={`${place.page} ${name}`}>
        {place.page === 'now' && <Now status={status} events={events} now={now} />}
        {place.page === 'resource' && <Resource name={place.name} status={status} now={now} />}
        {place.page === 'node' && <Node name={place.name} status={status} now={now} />}
        {place.page === 'timeline' && <Timeline chosen={chosen} status={status} events={events} />}
        {place.page === 'availability' && <Availability chosen={chosen} cluster={status.cluster} />}
        {place.page === 'configuration' && (
          <Configuration chosen={chosen} present={configured} mayConfigure={hello.may === 'configure'} now={now} />
        )}
        {place.page === 'edit' && <Edit chosen={chosen} version={configured} />}
        {place.page === 'unknown' && <Heading>There is no such page</Heading>}
      </main>
      {draft !== undefined && (
        <DraftDialog
          key={draft}
          draft={draft}
          status={status}
          ways={ways}
          isSilent={silentSince !== undefined}
          open={open}
          close={close}
        />
      )}
    </OpenDrafts.Provider>
  );
}

const pages = {
  now: 'Now',
  timeline: 'Timeline',
  availability: 'Availability',
  configuration: 'Configuration',
} as const;

const Pages = ({ page }: Pick<Place, 'page'>): JSX.Element => (
  <nav aria-label="Pages">
    {Object.entries(pages).map(([name, text]) => (
      <a key={name} href={name === 'now' ? '/' : `/${name}`} {...(name === page ? { 'aria-current': 'page' } : {})}>
        {text}
      </a>
    ))}
  </nav>
);

/** What stands before the name of the cluster in the title of the window. */
function titleOf(place: Place): string {
  if (place.page === 'resource' || place.page === 'node') return `${place.name} · `;
  return place.page === 'now' || place.page === 'unknown'
    ? ''
    : `${pages[place.page === 'edit' ? 'configuration' : place.page]} · `;
}

const Loading = ({ problem }: { readonly problem?: string }): JSX.Element => (
  <main>
    <p role="status" class="quiet">
      {problem ?? `${location.hostname} is asked…`}
    </p>
  </main>
);

function User({ name }: { readonly name: string }): JSX.Element {
  const [problem, setProblem] = useState<string>();
  const leave = (everywhere: boolean): void =>
    void session.leave(everywhere).catch((error: unknown) => setProblem((error as Error).message));
  return (
    <details class="user">
      <summary>{name}</summary>
      <div>
        <button type="button" onClick={() => leave(false)}>
          Sign out
        </button>
        <button type="button" onClick={() => leave(true)}>
          Sign out everywhere
        </button>
        {problem !== undefined && (
          <p role="alert" class="bad">
            You may still be signed in elsewhere: {problem}
          </p>
        )}
      </div>
    </details>
  );
}

render(<App />, document.body);
void session.begin();
