// Chooses the page below /console/setup.
import type { Route } from '../router.ts';
import { EntryFormView } from './entry-form.tsx';
import { HistoryView } from './history.tsx';
import { NoticesView } from './notices-view.tsx';

export function SetupView({ route: { name, query } }: { readonly route: Route }) {
  if (name === 'sources' || name === 'subscriptions')
    return <EntryFormView key={query.toString()} kind={name} query={query} />;
  return name === 'notices' ? <NoticesView /> : <HistoryView query={query} />;
}
