// The bar at the top: sections, the search box, and who is signed in.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { rooted } from './root.ts';
import { eventsPath, MAX_IN_ADDRESS, pathTo, type Route, search } from './router.ts';
import type { Session } from './session.ts';
import { SpaceChoice } from './spaces.tsx';
import { Icon } from './ui/icon.tsx';
import { useWindowEvent } from './use-window-event.ts';

const SECTIONS = { events: 'Events', subscriptions: 'Subscriptions', sources: 'Sources', overview: 'Overview' };

type Props = { readonly route: Route; readonly session: Session | null; readonly onSignOut: () => void };

export function Bar({ route, session, onSignOut }: Props) {
  const access = session?.access;
  return (
    <header class="bar">
      <button class="button skip" onClick={() => document.querySelector('main')?.focus()}>
        Skip to the content
      </button>
      <div class="bar-inner">
        <a class="brand" href={eventsPath()}>
          <span>Item integration</span>
        </a>
        <nav class="sections" aria-label="Sections">
          {Object.entries(SECTIONS).map(([section, title]) => (
            <a
              key={section}
              href={pathTo(section)}
              aria-current={section === (route.section === 'clients' ? 'sources' : route.section) ? 'page' : undefined}
            >
              {title}
            </a>
          ))}
          <a href={rooted('/docs')}>API</a>
          <a href={rooted('/manual')}>Manual</a>
        </nav>
        {access?.may.read && <SearchBox searched={route.searched} />}
        {access && <SpaceChoice access={access} route={route} />}
        {access?.needsKey && (
          <div class="account">
            <span title={`Scopes: ${access.scopes.join(', ')}`}>
              {access.space !== null && !access.spaces && <span class="muted">{access.space} / </span>}
              {access.client}
            </span>
            <button class="button" onClick={onSignOut}>
              Sign out
            </button>
          </div>
        )}
      </div>
    </header>
  );
}

/** A field has only one line. */
const oneLine = (text: string): string => text.slice(0, MAX_IN_ADDRESS).replaceAll(/\s+/g, ' ');

/** The field would lose the line breaks of a pasted body. */
function searchPastedLines(event: ClipboardEvent): void {
  const pasted = event.clipboardData?.getData('text/plain').trim() ?? '';
  if (!pasted.includes('\n')) return;
  event.preventDefault();
  search(pasted);
}

function SearchBox({ searched }: { readonly searched: string }) {
  const field = useRef<HTMLInputElement>(null);
  const [typed, setTyped] = useState<string | null>(null);
  // Not after the paint, which would wipe out what was typed until then.
  useLayoutEffect(() => setTyped(null), [searched]);
  useWindowEvent('keydown', (event: KeyboardEvent) => {
    const isTyping = (event.target as Element).closest('input, select, textarea') !== null;
    const isShortcut = event.key === 'k' ? event.metaKey || event.ctrlKey : event.key === '/' && !isTyping;
    if (!isShortcut) return;
    event.preventDefault();
    field.current?.select();
    field.current?.focus();
  });
  return (
    <form
      class="search"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        search(typed ?? searched);
      }}
    >
      <Icon name="search" />
      <input
        ref={field}
        class="field"
        type="search"
        aria-label="Search events"
        placeholder="Search an order number, e-mail, id or any text"
        autocomplete="off"
        spellcheck={false}
        value={typed ?? oneLine(searched)}
        onInput={(event) => setTyped(event.currentTarget.value)}
        onPaste={searchPastedLines}
      />
      <kbd aria-hidden="true">/</kbd>
    </form>
  );
}
