/** What stands above every page where the node that answers is not the whole truth, with the way to the others. */
import type { ConsoleStatus, KnownHello } from '@systole/api/console';
import type { JSX } from 'preact';
import type { Known } from '../session.ts';
import { exactTimeOf } from '../times.ts';

/** Of 32 nodes: the page has to stay in sight. */
const offeredMax = 4;

interface Properties extends Known {
  readonly hello: KnownHello;
  readonly status: ConsoleStatus;
  readonly urlAt: (url: string) => string;
}

export function Notices({
  hello,
  status,
  silentSince,
  problem,
  previousNode,
  isOutdated,
  urlAt,
}: Properties): JSX.Element | null {
  const others = hello.nodes.filter(({ name }) => name !== hello.node);
  if (silentSince !== undefined)
    return (
      <section class="silent" role="alert">
        <p>
          <strong>
            {hello.node} has been silent since {exactTimeOf(silentSince)}.
          </strong>{' '}
          What you see is of then.
        </p>
        {problem !== undefined && <p>{problem}</p>}
        <GoOn nodes={others.toSorted((a, b) => Number(b.isMember) - Number(a.isMember))} urlAt={urlAt} />
      </section>
    );
  const missing = others.filter(({ isMember }) => !isMember);
  if (!status.quorate && missing.length > 0)
    return (
      <section class="silent" role="alert">
        <p>
          <strong>
            {hello.node}{' '}
            {missing.length === others.length ? 'hears no other node' : `does not hear ${missing.length} of the nodes`}.
          </strong>{' '}
          They are down, or go on without it. This page shows what {hello.node} sees; look there first.
        </p>
        <GoOn nodes={missing} urlAt={urlAt} />
      </section>
    );
  if (previousNode === undefined && isOutdated === undefined) return null;
  return (
    <p class="notice" role="status">
      {previousNode === undefined
        ? `${hello.node} has another release now: this page loads again when you are done.`
        : `${hello.node} answers now, in place of ${previousNode}.`}
    </p>
  );
}

function GoOn({ nodes, urlAt }: Pick<KnownHello, 'nodes'> & Pick<Properties, 'urlAt'>): JSX.Element | null {
  const links = nodes.flatMap(({ name, url }) =>
    url === undefined
      ? []
      : [
          <a key={name} class="button" href={urlAt(url)}>
            Go on at {name}
          </a>,
        ],
  );
  if (links.length === 0)
    return nodes.length === 0 ? null : (
      <p>
        The console is off on the other nodes. In a shell on one: <code>systole console enable</code>
      </p>
    );
  return (
    <>
      <p>{links.slice(0, offeredMax)}</p>
      {links.length > offeredMax && (
        <details>
          <summary>{links.length - offeredMax} more</summary>
          {links.slice(offeredMax)}
        </details>
      )}
    </>
  );
}
