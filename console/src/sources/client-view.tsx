// One API client: what it has posted, and why it was rejected.
import type { ClientState } from '../../../client/index.ts';
import { counted, number } from '../format.ts';
import { OtherSpace } from '../overview/other-space.tsx';
import { toneOf } from '../overview/problems.ts';
import { eventsPath, pathTo, type Route } from '../router.ts';
import { useSession } from '../session.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Figure, Heading, Notice } from '../ui/parts.tsx';
import { TrafficCard, useTraffic } from '../ui/traffic.tsx';
import { Figures, Rejections } from './sources-view.tsx';
import { clientTitle, UNKNOWN_CLIENT, useClients } from './use-clients.ts';

const CURVES = [
  ['saved', 'Saved', 'plot-main'],
  ['duplicate', 'Duplicates', 'plot-quiet'],
  ['invalid', 'Invalid', 'plot-warn'],
  ['failed', 'Failed', 'plot-bad'],
] as const;

const withInvalid = <Counts extends { readonly rejected: number; readonly failed?: number }>(counts: Counts) => {
  const { rejected, failed = 0 } = counts;
  return { ...counts, invalid: rejected - failed, failed };
};

export function ClientView({ name: linked, route }: { readonly name: string; readonly route: Route }) {
  const { client, access } = useSession();
  const data = useClients();
  // The link of a problem includes the space.
  const name = access.space !== null && linked.startsWith(`${access.space}/`) ? linked.replace(/^.*\//, '') : linked;
  const state = data.value?.clients.find((one) => one.name === name);
  const isUnknown = name === UNKNOWN_CLIENT;
  return (
    <>
      <Heading
        title={clientTitle(name)}
        parent={['Sources', pathTo('sources')]}
        help="docs/api.md#monitor-your-clients"
        about={
          isUnknown
            ? 'Posts whose API key is missing, revoked or not of this service. Open one to see where it came from.'
            : 'An API client: a program that posts events.'
        }
      >
        {state && !isUnknown && (
          <a class="button" href={eventsPath({ source: name })}>
            View events
          </a>
        )}
      </Heading>
      <Loaded data={data}>
        {() =>
          state === undefined ? (
            <OtherSpace kind="API client" name={name} />
          ) : (
            <>
              {state.problems.map((problem) => (
                <Notice key={problem.kind} tone={toneOf(problem)}>
                  {problem.text}
                </Notice>
              ))}
              {state.lastWarning && (
                <Notice tone="warn">
                  In the last day, {counted(state.warnedLastDay ?? 0, 'saved event')} violated its schema. For example:{' '}
                  {state.lastWarning}.
                </Notice>
              )}
              {!isUnknown && <ClientFigures {...state} />}
              <Posted name={name} query={route.query} />
              <Rejections title="Rejected posts" of={client.client(name)} />
            </>
          )
        }
      </Loaded>
    </>
  );
}

function ClientFigures(state: ClientState) {
  const { invalid, failed } = withInvalid(state.lastHour);
  return (
    <Figures source={state}>
      <Figure
        label="Invalid"
        value={number(invalid)}
        note="a retry would not help"
        tone={invalid > 0 ? 'warn' : 'plain'}
      />
      <Figure
        label="Failed"
        value={number(failed)}
        note="the service asked for a retry"
        tone={failed > 0 ? 'bad' : 'plain'}
      />
    </Figures>
  );
}

function Posted({ name, query }: { readonly name: string; readonly query: URLSearchParams }) {
  const { client } = useSession();
  const traffic = useTraffic(query, CURVES, async (range, signal) => {
    const { stepSeconds, points } = await client.client(name).traffic(range, { signal });
    return { stepSeconds, points: points.map(withInvalid) };
  });
  return <TrafficCard title="Posted events" traffic={traffic} />;
}
