/** Routing. The URL holds the current page and its filters, so that it can be bookmarked and shared, and Back works. */
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';

const plainPages = [
  'resources',
  'dependencies',
  'load-balancers',
  'timeline',
  'availability',
  'configuration',
  'edit',
  'edit-service',
  'edit-release',
  'edit-restore',
] as const;

export type Route =
  | { readonly page: 'overview' | 'unknown' | (typeof plainPages)[number] }
  | { readonly page: 'resource' | 'node'; readonly name: string };

export type Query = Readonly<Record<string, string | number | undefined>>;

export function routeOf(path: string): Route {
  if (path === '/') return { page: 'overview' };
  const plain = plainPages.find((page) => path === `/${page}`);
  if (plain !== undefined) return { page: plain };
  const [, page, name] = /^\/(resource|node)\/([^/]+)$/.exec(path) ?? [];
  if (name === undefined) return { page: 'unknown' };
  try {
    return { page: page as 'resource' | 'node', name: decodeURIComponent(name) };
  } catch {
    return { page: 'unknown' };
  }
}

export const pathTo = (page: 'resource' | 'node', name: string): string => `/${page}/${encodeURIComponent(name)}`;

/** A path with a query string. Empty values are omitted. */
export function urlOf(path: string, query: Query): string {
  const fields = Object.entries(query).flatMap(([name, value]) =>
    value === undefined || value === '' ? [] : [[name, String(value)]],
  );
  return fields.length === 0 ? path : `${path}?${new URLSearchParams(fields)}`;
}

/** Changes query parameters of the current page. It replaces the history entry, so Back does not replay each keystroke. */
export function updateQuery(changes: Query): void {
  const query = { ...Object.fromEntries(new URLSearchParams(location.search)), ...changes };
  history.replaceState(null, '', urlOf(location.pathname, query));
  dispatchEvent(new PopStateEvent('popstate'));
}

/** Opens another page, as a link does. */
export function navigate(url: string): void {
  history.pushState(null, '', url);
  dispatchEvent(new PopStateEvent('popstate'));
  scrollTo(0, 0);
}

let closeDialog: (() => void) | undefined;

/** While a dialog is open, the browser's Back button closes it and leaves the page as it is. */
export function useBackButton(close: () => void): void {
  useLayoutEffect(() => {
    closeDialog = close;
    return () => {
      if (closeDialog === close) closeDialog = undefined;
    };
  }, []);
}

/** The current route. Clicks on internal links change it without reloading the page. */
export function useRoute(): { readonly route: Route; readonly query: URLSearchParams } {
  const [path, setPath] = useState(location.pathname);
  const [search, setSearch] = useState(location.search);
  useEffect(() => {
    let shown = location.pathname + location.search;
    const readLocation = ({ isTrusted }: PopStateEvent): void => {
      // A sign-in link that is pasted into the address bar causes this event too.
      if (isTrusted && location.hash === '' && closeDialog !== undefined) {
        history.pushState(null, '', shown);
        return closeDialog();
      }
      shown = location.pathname + location.search;
      setPath(location.pathname);
      setSearch(location.search);
    };
    const onClick = (event: MouseEvent): void => {
      const link = (event.target as Element).closest('a');
      const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
      if (link === null || !isPlain || link.origin !== location.origin || link.hash !== '' || link.download !== '')
        return;
      event.preventDefault();
      navigate(link.pathname + link.search);
    };
    addEventListener('popstate', readLocation);
    document.addEventListener('click', onClick);
    return () => {
      removeEventListener('popstate', readLocation);
      document.removeEventListener('click', onClick);
    };
  }, []);
  return { route: routeOf(path), query: new URLSearchParams(search) };
}
