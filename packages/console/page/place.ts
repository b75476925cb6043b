/** Which page is shown, and what is chosen there: the address says it, so that it can be kept, sent and gone back from. */
import { useEffect, useState } from 'preact/hooks';

export type Place =
  | { readonly page: 'now' | 'timeline' | 'availability' | 'configuration' | 'edit' }
  | { readonly page: 'resource' | 'node'; readonly name: string }
  | { readonly page: 'unknown' };

export type Chosen = Readonly<Record<string, string | number | undefined>>;

export function placeOf(path: string): Place {
  if (path === '/') return { page: 'now' };
  const plain = (['timeline', 'availability', 'configuration', 'edit'] as const).find((page) => path === `/${page}`);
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

/** An address with what is chosen there; what is empty is left out. */
export function addressOf(path: string, chosen: Chosen): string {
  const fields = Object.entries(chosen).flatMap(([name, value]) =>
    value === undefined || value === '' ? [] : [[name, String(value)]],
  );
  return fields.length === 0 ? path : `${path}?${new URLSearchParams(fields)}`;
}

/** Chooses something else on the page that is shown. Going back leads to where the page was left, not to each sign that was typed. */
export function choose(chosen: Chosen): void {
  history.replaceState(null, '', addressOf(location.pathname, chosen));
  dispatchEvent(new PopStateEvent('popstate'));
}

/** Clicks on links of ours change the page without loading it again. */
export function usePlace(): { readonly place: Place; readonly chosen: URLSearchParams } {
  const [path, setPath] = useState(location.pathname);
  const [search, setSearch] = useState(location.search);
  useEffect(() => {
    const look = (): void => {
      setPath(location.pathname);
      setSearch(location.search);
    };
    const go = (event: MouseEvent): void => {
      const link = (event.target as Element).closest('a');
      const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
      if (link === null || !isPlain || link.origin !== location.origin || link.hash !== '' || link.download !== '')
        return;
      event.preventDefault();
      history.pushState(null, '', link.pathname + link.search);
      look();
      scrollTo(0, 0);
    };
    addEventListener('popstate', look);
    document.addEventListener('click', go);
    return () => {
      removeEventListener('popstate', look);
      document.removeEventListener('click', go);
    };
  }, []);
  return { place: placeOf(path), chosen: new URLSearchParams(search) };
}
