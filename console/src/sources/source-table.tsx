// Sources and API clients as rows.
import type { Access, ClientState, SourceState } from '../../../client/index.ts';
import { counted, number, rate } from '../format.ts';
import { publicUrlOf } from '../root.ts';
import { eventsPath, pathTo } from '../router.ts';
import { entryIn, useSetup } from '../setup/use-setup.tsx';
import { useSession } from '../session.ts';
import { Copyable } from '../ui/actions.tsx';
import { Badge, Table } from '../ui/parts.tsx';
import { Ago } from '../ui/time.tsx';
import { minuteAgo } from '../events/filters.tsx';
import { checkText, isQuiet, retentionOf, rulesOf, type SenderState, unsavedOf } from './source-texts.ts';
import { clientPath, clientTitle, splitName } from './use-clients.ts';

export const addressOf = ({ path, tokenParameter }: SourceState, access: Access): string =>
  `${publicUrlOf(access)}${path}${tokenParameter === undefined ? '' : `?${tokenParameter}=SECRET`}`;

export const lastHourPath = ({ name }: SenderState): string =>
  eventsPath({ ...splitName(name), since: minuteAgo(3_600_000) });

const count = (value: number, href: string, isBad = false) => (
  <a class={value === 0 ? 'zero' : 'count'} href={href}>
    {isBad && value > 0 ? <Badge tone="bad">{number(value)}</Badge> : number(value)}
  </a>
);

const FIGURES = ['Last event', '#Rate now', '#Saved', '#Duplicates'];

function figuresOf(source: SenderState, page: string) {
  const { name, lastEventAt, lastHour, savedPerMinute } = source;
  const last = lastEventAt === null ? 'None recorded' : <Ago at={lastEventAt} />;
  return [
    <a key="last" class={lastEventAt === null ? 'zero' : 'count'} href={eventsPath(splitName(name))}>
      {isQuiet(source) ? <Badge tone="warn">{last}</Badge> : last}
    </a>,
    <a key="rate" class={savedPerMinute.now === 0 ? 'zero' : 'count'} href={page}>
      {rate(savedPerMinute.now)}
      {savedPerMinute.peak > savedPerMinute.now && <p class="muted small">peak {rate(savedPerMinute.peak)}</p>}
    </a>,
    count(lastHour.saved, lastHourPath(source)),
    count(lastHour.duplicate, page),
  ];
}

export function ClientTable({ clients }: { readonly clients: readonly ClientState[] }) {
  const rows = clients.map((client) => {
    const page = clientPath(client.name);
    const { warnedLastDay = 0 } = client;
    const link = (
      <>
        <a class="name" href={page}>
          {clientTitle(client.name)}
        </a>
        {rulesOf(client).map((rule) => (
          <p key={rule} class="muted small">
            {rule}
          </p>
        ))}
        {warnedLastDay > 0 && (
          <p class="small">
            <Badge tone="warn">{counted(warnedLastDay, 'violation')} in a day</Badge>
          </p>
        )}
      </>
    );
    const { rejected, failed } = client.lastHour;
    const errors = [rejected - failed, failed].map((value) => count(value, page, true));
    return [client.name, link, ...figuresOf(client, page), ...errors] as const;
  });
  return <Table titles={['Client', ...FIGURES, '#Invalid', '#Failed']} rows={rows} />;
}

export function SourceTable({ sources }: { readonly sources: readonly SourceState[] }) {
  const list = useSetup().value;
  const { access } = useSession();
  const rows = sources.map((source) => {
    const { name } = source;
    const page = pathTo('sources', name);
    const { period = 'forever' } = retentionOf(source) ?? {};
    return [
      name,
      <>
        <a class="name" href={page}>
          {name}
        </a>
        <p class="muted small">
          {entryIn(list, 'sources', name)?.problem?.code === 'secret-missing' ? (
            <Badge tone="warn">No secret yet</Badge>
          ) : (
            checkText(source)
          )}
        </p>
        {period !== 'forever' && <p class="muted small">Events kept {period}</p>}
      </>,
      <Copyable key="address" text={addressOf(source, access)} what={`the URL of ${name}`} />,
      ...figuresOf(source, page),
      count(source.lastHour.rejected, page, unsavedOf(source) > 0),
    ] as const;
  });
  return <Table titles={['Source', 'URL', ...FIGURES, '#Rejected']} rows={rows} />;
}
