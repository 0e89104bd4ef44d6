// Sources as rows.
import type { SourceState } from '../../../client/index.ts';
import { number, rate } from '../format.ts';
import { eventsPath, pathTo } from '../router.ts';
import { Copyable } from '../ui/actions.tsx';
import { Badge, Table } from '../ui/parts.tsx';
import { Ago } from '../ui/time.tsx';
import { minuteAgo } from '../events/filters.tsx';

const CHECKS: Readonly<Record<string, string>> = {
  signature: 'Checks a signature, password or token',
  'api-key': 'Needs an API key',
  nothing: 'Accepts everybody',
};
export const checkText = ({ asksFor }: SourceState): string => CHECKS[asksFor] ?? asksFor;

export const addressOf = ({ path }: SourceState): string => `${location.origin}${path}`;

export const lastHourPath = ({ name }: SourceState): string =>
  eventsPath({ source: name, since: minuteAgo(3_600_000) });

export const isQuiet = ({ lastEventAt, expectEverySeconds }: SourceState): boolean =>
  lastEventAt !== null &&
  expectEverySeconds !== null &&
  Date.now() - Date.parse(lastEventAt) > expectEverySeconds * 1_000;

const count = (value: number, href: string, isBad = false) => (
  <a class={value === 0 ? 'zero' : 'count'} href={href}>
    {isBad && value > 0 ? <Badge tone="bad">{number(value)}</Badge> : number(value)}
  </a>
);

export function SourceTable({ sources }: { readonly sources: readonly SourceState[] }) {
  const rows = sources.map((source) => {
    const { name, lastEventAt, lastHour } = source;
    const page = pathTo('sources', name);
    const last = lastEventAt === null ? 'none known' : <Ago at={lastEventAt} />;
    return [
      name,
      <>
        <a class="name" href={page}>
          {name}
        </a>
        <p class="muted small">{checkText(source)}</p>
      </>,
      <Copyable key="address" text={addressOf(source)} what={`the address of ${name}`} />,
      <a key="last" class={lastEventAt === null ? 'zero' : 'count'} href={eventsPath({ source: name })}>
        {isQuiet(source) ? <Badge tone="warn">{last}</Badge> : last}
      </a>,
      <a key="rate" class={lastHour.saved === 0 ? 'zero' : 'count'} href={page}>
        {rate(lastHour.saved)}
      </a>,
      count(lastHour.saved, lastHourPath(source)),
      count(lastHour.duplicate, page),
      count(lastHour.rejected, page, true),
    ] as const;
  });
  return <Table titles={['Source', 'Address', 'Last event', '#Rate', '#Saved', '#Repeats', '#Rejected']} rows={rows} />;
}
