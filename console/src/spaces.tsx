// An admin's choice of a space. It is in the URL, and another one loads the page again, so nothing of the former one stays.
import { useEffect } from 'preact/hooks';
import type { Access, SetupKind } from '../../client/index.ts';
import { SPACE } from './root.ts';
import { go, pathTo, type Route } from './router.ts';
import { useSession } from './session.ts';
import { entryIn, useSetup } from './setup/use-setup.tsx';
import { splitName } from './sources/use-clients.ts';
import { Notice } from './ui/parts.tsx';

const LISTS = ['events', 'subscriptions', 'sources', 'overview'];

/** The spaces that the API key can choose. Empty unless it is an admin's. */
export const choicesOf = ({ space, spaces }: Access): string[] =>
  spaces ? [...new Set(space === null ? spaces : [...spaces, space])] : [];

export function SpaceChoice({ access, route }: { readonly access: Access; readonly route: Route }) {
  const choices = choicesOf(access);
  if (choices.length === 0) return null;
  const section = LISTS.includes(route.section) ? route.section : 'sources';
  return (
    <select
      class="field space"
      aria-label="Space"
      // The browser would bring back the last choice with the former page.
      autocomplete="off"
      value={access.space ?? ''}
      onChange={({ currentTarget }) => {
        const space = currentTarget.value;
        currentTarget.value = access.space ?? '';
        go(pathTo(section, null, { space }, route.searched));
      }}
    >
      <option value="">Default space</option>
      {choices.map((space) => (
        <option key={space}>{space}</option>
      ))}
    </select>
  );
}

/** Says if the space of the URL is not in use, and leads an admin into the space of what the URL names. */
export function SpaceOfPage({ route }: { readonly route: Route }) {
  const { access } = useSession();
  if (SPACE !== null && access.space !== SPACE)
    return <Notice tone="warn">This API key cannot open the space “{SPACE}”, so the page shows its own.</Notice>;
  if (choicesOf(access).length === 0) return null;
  return (
    <>
      {SPACE !== null && access.spaces?.includes(SPACE) === false && (
        <Notice tone="warn">No API key, source or subscription has the space “{SPACE}”.</Notice>
      )}
      <FollowEntry route={route} />
    </>
  );
}

/** Names of sources and subscriptions are unique across spaces, so links in problems and notices need no space. */
function FollowEntry({ route: { section, name, query, searched } }: { readonly route: Route }) {
  const list = useSetup().value;
  function spaceOfEntry(kind: SetupKind, named: string | null): string | null {
    const entry = entryIn(list, kind, named ?? '')?.entry;
    // A subscription for many spaces opens in each of them.
    if (entry === undefined || entry['spaces'] !== undefined) return SPACE;
    return entry['space'] === '_service' ? null : ((entry['space'] as string | undefined) ?? null);
  }
  function wanted(): string | null {
    if (section === 'sources' || section === 'subscriptions') return spaceOfEntry(section, name);
    if (section === 'events') return spaceOfEntry('subscriptions', query.get('subscription'));
    return section === 'clients' ? (splitName(name ?? '').space ?? SPACE) : SPACE;
  }
  const space = wanted();
  useEffect(() => {
    if (space !== SPACE) go(pathTo(section, name, { ...Object.fromEntries(query), space }, searched), 'replace');
  }, [space]);
  return null;
}
