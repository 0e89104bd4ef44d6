// Signs in, and chooses the view for the address.
import { Fragment } from 'preact';
import { useErrorBoundary, useState } from 'preact/hooks';
import { ProblemError } from '../../client/index.ts';
import { Bar } from './bar.tsx';
import { BulkDialogs } from './bulk/bulk-dialog.tsx';
import { EventView } from './event/event-view.tsx';
import { EventsView } from './events/events-view.tsx';
import { DetailsView } from './overview/details-view.tsx';
import { isTopic } from './overview/meanings.tsx';
import { HeldWithoutSession, OverviewView, StatusView } from './overview/overview-view.tsx';
import { eventsPath, type Route, useRoute } from './router.ts';
import {
  followSignOut,
  forgetKey,
  isUnauthorized,
  KEY_REJECTED,
  messageOf,
  openSession,
  type Session,
  SessionContext,
  signOutOtherTabs,
  storedKey,
  useSession,
} from './session.ts';
import { ConnectView, useFirstVisit } from './setup/connect-view.tsx';
import { SetupView } from './setup/setup-view.tsx';
import { SignIn } from './sign-in.tsx';
import { SpaceOfPage } from './spaces.tsx';
import { ClientView } from './sources/client-view.tsx';
import { SourcesView, SourceView } from './sources/sources-view.tsx';
import { SubscriptionView } from './subscriptions/subscription-view.tsx';
import { SubscriptionsView } from './subscriptions/subscriptions-view.tsx';
import { Messages } from './ui/actions.tsx';
import { Loaded } from './ui/loaded.tsx';
import { HasLinks } from './ui/help.tsx';
import { useSingleClicks } from './ui/once.ts';
import { Empty, Heading, Notice } from './ui/parts.tsx';
import { useData } from './use-data.ts';
import { useWindowEvent } from './use-window-event.ts';

type Visit = { readonly session: Session | null; readonly wasRejected: boolean };

async function resume(): Promise<Visit> {
  const key = storedKey();
  try {
    return { session: await openSession(key), wasRejected: false };
  } catch (error) {
    if (!isUnauthorized(error)) throw error;
    forgetKey();
    return { session: null, wasRejected: key !== null };
  }
}

export function App() {
  const route = useRoute();
  const resumed = useData('visit', resume, null);
  const [changed, setChanged] = useState<Visit>();
  const visit = changed ?? resumed.value;
  const session = visit?.session ?? null;
  const lacksRedis = resumed.error instanceof ProblemError && resumed.error.code === 'store-unavailable';
  function signOut(wasRejected: boolean): void {
    forgetKey();
    // Other tabs can have another key, which is still valid.
    if (!wasRejected) signOutOtherTabs();
    setChanged({ session: null, wasRejected });
  }
  function followOtherTabs(): void {
    if (followSignOut()) setChanged({ session: null, wasRejected: false });
  }
  useWindowEvent('storage', followOtherTabs);
  useWindowEvent('pageshow', ({ persisted }: PageTransitionEvent) => persisted && followOtherTabs());
  useWindowEvent(KEY_REJECTED, () => signOut(true));
  useSingleClicks();

  const signedIn = ({ wasRejected }: Visit) =>
    session === null ? (
      <SignIn wasRejected={wasRejected} onSession={(opened) => setChanged({ session: opened, wasRejected: false })} />
    ) : (
      <Fragment key={`${route.section}/${route.name}`}>
        <SpaceOfPage route={route} />
        <View route={route} />
      </Fragment>
    );
  return (
    <SessionContext.Provider value={session}>
      <Bar route={route} session={session} onSignOut={() => signOut(false)} />
      <main class="page" tabIndex={-1}>
        {route.isStatusPage ? <StatusView /> : <Loaded data={{ ...resumed, value: visit }}>{signedIn}</Loaded>}
        {!route.isStatusPage && visit === undefined && lacksRedis && <HeldWithoutSession />}
      </main>
      {session !== null && <BulkDialogs />}
      <Messages />
    </SessionContext.Provider>
  );
}

/** On the port of operators, which has no API. */
export const StatusApp = () => (
  <>
    <header class="bar">
      <div class="bar-inner">
        <span class="brand">Item integration</span>
      </div>
    </header>
    <main class="page">
      <HasLinks.Provider value={false}>
        <StatusView />
      </HasLinks.Provider>
    </main>
  </>
);

function View({ route }: { readonly route: Route }) {
  const { access } = useSession();
  const [failure] = useErrorBoundary();
  useFirstVisit();
  const { section, name } = route;
  if (failure !== undefined)
    return <Notice tone="bad">This view has failed. {messageOf(failure)} Load the page again.</Notice>;
  if (!access.may.read) {
    return (
      <Nothing title="This API key cannot read events">
        It has the scopes {access.scopes.join(', ')}. Sign out, and use an API key with <code>items:read</code>.
      </Nothing>
    );
  }
  switch (section) {
    case 'events':
      return name === null ? <EventsView route={route} /> : <EventView id={name} route={route} />;
    case 'subscriptions':
      return name === null ? <SubscriptionsView /> : <SubscriptionView name={name} route={route} />;
    case 'sources':
      return name === null ? <SourcesView /> : <SourceView name={name} route={route} />;
    case 'clients':
      return name === null ? <SourcesView /> : <ClientView name={name} route={route} />;
    case 'overview':
      return isTopic(name) ? <DetailsView topic={name} route={route} /> : <OverviewView />;
    case 'connect':
      return <ConnectView name={name} />;
    case 'setup':
      return <SetupView route={route} />;
    default:
      return (
        <Nothing title="There is no such page">
          <a href={eventsPath()}>Go to the events</a>
        </Nothing>
      );
  }
}

const Nothing = ({ title, children }: Parameters<typeof Empty>[0]) => (
  <>
    <Heading title="Console" />
    <div class="card">
      <Empty icon="alert" title={title}>
        <p>{children}</p>
      </Empty>
    </div>
  </>
);
