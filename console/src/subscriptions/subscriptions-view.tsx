// All subscriptions, and their errors.
import { useStatus } from '../overview/use-status.ts';
import { useSession } from '../session.ts';
import { formPath, HISTORY_PATH, NOTICES_PATH } from '../setup/use-setup.tsx';
import { HasLinks } from '../ui/help.tsx';
import { Icon } from '../ui/icon.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty, Heading } from '../ui/parts.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { backlogsElsewhere, BacklogTable, isSetUp } from './backlog.tsx';
import { ErrorGroupsCard } from './error-groups.tsx';

/** Each asks for its groups. The others show them on their own pages. */
const MAX_WITH_ERRORS = 4;

export function SubscriptionsView() {
  const { client, access } = useSession();
  const data = useData('subscriptions', (signal) => client.subscriptions({ signal }), LIVE_MS);
  const elsewhere = backlogsElsewhere(useStatus().value, data.value ?? []).filter(isSetUp);
  const failing = (data.value ?? [])
    .filter(isSetUp)
    .filter(({ parked, waiting }) => parked + waiting > 0)
    .slice(0, MAX_WITH_ERRORS);
  return (
    <>
      <Heading
        title="Subscriptions"
        help="docs/subscriptions.md"
        about="Each one delivers events to one of your systems, and remembers which are done."
      >
        {(access.space === null || access.may.setup) && (
          <>
            <a class="button" href={HISTORY_PATH}>
              History
            </a>
            <a class="button" href={NOTICES_PATH}>
              Notices
            </a>
            <a class="button primary" href={formPath('subscriptions')}>
              <Icon name="plus" />
              Add a subscription
            </a>
          </>
        )}
      </Heading>
      <Loaded data={data}>
        {(states) => (
          <>
            <div class="card">
              {states.length === 0 ? (
                <NoSubscriptions isLimited={access.subscriptions !== null || elsewhere.length > 0} />
              ) : (
                <BacklogTable backlogs={states} />
              )}
            </div>
            {elsewhere.length > 0 && (
              <Card
                title="In other spaces"
                note={access.spaces ? '' : 'only an admin API key, or one of their space, opens them'}
              >
                <HasLinks.Provider value={Boolean(access.spaces)}>
                  <BacklogTable backlogs={elsewhere} />
                </HasLinks.Provider>
              </Card>
            )}
            {failing.map((state) => (
              <ErrorGroupsCard key={state.name} state={state} title={`Errors in ${state.name}`} />
            ))}
          </>
        )}
      </Loaded>
    </>
  );
}

const NoSubscriptions = ({ isLimited }: { readonly isLimited: boolean }) =>
  isLimited ? (
    <Empty title="No subscriptions that this API key may see" />
  ) : (
    <Empty title="No subscriptions yet">
      <p>
        Events are saved, but none of your systems gets them. <a href={formPath('subscriptions')}>Add one</a> to change
        that.
      </p>
    </Empty>
  );
