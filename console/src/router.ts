// The address of the view. Filters are in the query. Searched text is in the fragment, which browsers send to no server.
import { useState } from 'preact/hooks';
import { ownSegments, rooted, SPACE, spaceAt } from './root.ts';
import { useWindowEvent } from './use-window-event.ts';

export type Route = {
  readonly section: string;
  /** The event, subscription or source. */
  readonly name: string | null;
  /** Without the space. */
  readonly query: URLSearchParams;
  readonly searched: string;
  /** `/status` shows the overview without the API, so it also works while Redis is away. */
  readonly isStatusPage: boolean;
};
export type Query = Readonly<Record<string, string | null | undefined>>;

const MOVED = 'moved';
export const SEARCH_AGAIN = 'search-again';
/** An address has limited room. Of a longer text it has the beginning, and the history of the tab has all. */
export const MAX_IN_ADDRESS = 2_000;

/** It stays in the space of the page, unless it has `space` itself. */
export function queryOf(query: Query): string {
  const pairs = Object.entries({ space: SPACE, ...query }).filter((pair): pair is [string, string] => Boolean(pair[1]));
  return pairs.length === 0 ? '' : `?${new URLSearchParams(pairs).toString()}`;
}

export function pathTo(section: string, name?: string | null, query: Query = {}, searched = ''): string {
  return [
    rooted(`/console/${section}`),
    name ? `/${encodeURIComponent(name)}` : '',
    queryOf(query),
    searched === '' ? '' : `#${new URLSearchParams({ q: searched.slice(0, MAX_IN_ADDRESS) }).toString()}`,
  ].join('');
}

export const eventsPath = (query: Query = {}, searched = ''): string => pathTo('events', null, query, searched);

const searchedIn = (hash: string): string => new URLSearchParams(hash.slice(1)).get('q') ?? '';

function currentRoute(): Route {
  const [first, section = 'events', name] = ownSegments();
  const query = new URLSearchParams(location.search);
  query.delete('space');
  return {
    section: first === 'status' ? 'overview' : section,
    name: name === undefined ? null : decodeURIComponent(name),
    query,
    searched: (history.state as string | null) ?? searchedIn(location.hash),
    isStatusPage: first === 'status',
  };
}

export function go(path: string, how: 'push' | 'replace' = 'push', searched = currentRoute().searched): void {
  if (spaceAt(path) !== SPACE) return location[how === 'push' ? 'assign' : 'replace'](path);
  const { pathname, hash } = new URL(path, location.href);
  const isOtherPage = pathname !== location.pathname;
  const isCut = searched.length > MAX_IN_ADDRESS && hash !== '';
  history[how === 'push' ? 'pushState' : 'replaceState'](isCut ? searched : null, '', path);
  dispatchEvent(new Event(MOVED));
  if (!isOtherPage) return;
  // The link that had the focus is gone.
  document.querySelector('main')?.focus({ preventScroll: true });
  scrollTo(0, 0);
}

/** Always searches all events: a forgotten filter must not hide the one that is wanted. */
export function search(typed: string): void {
  const text = typed.trim();
  const path = eventsPath({}, text);
  if (location.href.endsWith(path) && text === currentRoute().searched) dispatchEvent(new Event(SEARCH_AGAIN));
  else go(path, 'push', text);
}

/** Links within the console change the view without loading the page again. */
function followLink(event: MouseEvent): void {
  const link = (event.target as Element).closest(`a[href^="${CSS.escape(rooted('/console'))}"]`);
  const wantsOtherTab = event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
  if (link === null || wantsOtherTab || event.defaultPrevented) return;
  event.preventDefault();
  go(link.getAttribute('href') ?? '');
}

/** Use it once, at the top. */
export function useRoute(): Route {
  const [route, setRoute] = useState(currentRoute);
  useWindowEvent(MOVED, () => setRoute(currentRoute()));
  useWindowEvent('popstate', () => setRoute(currentRoute()));
  useWindowEvent('click', followLink);
  return route;
}
