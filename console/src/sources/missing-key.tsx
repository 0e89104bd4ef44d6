// Says that webhooks lack the id by which their source should recognise duplicates.
import type { EventSummary, SetupEntry } from '../../../client/index.ts';
import { useSession } from '../session.ts';
import { listIn, textOf } from '../setup/draft.ts';
import { LABELS } from '../setup/labels.ts';
import { isOfSender } from '../setup/test-event.tsx';
import { Notice } from '../ui/parts.tsx';
import { SLOW_MS, useData } from '../use-data.ts';
import { valuesText } from './source-rows.ts';

const EXAMINED_EVENTS = 10;

/** Without its id, an event has no deduplication key, or a digest of its content. */
const lacksId = ({ dedupKey }: EventSummary): boolean => dedupKey === null || dedupKey.startsWith('sha256:');

export function MissingKey({
  source,
  events,
}: {
  readonly source: SetupEntry;
  readonly events: readonly EventSummary[];
}) {
  const paths = listIn(textOf(source.entry['dedupKey']));
  // Earlier ones can have been saved by another rule, and the whole body always gives a digest.
  const recent = events.filter((event) => isOfSender(event) && event.createdAt > (source.changedAt ?? ''));
  // A version does not keep the id of its event.
  if (source.entry['versionOf'] !== undefined) return null;
  if (paths.length === 0 || paths.includes('body') || recent.length === 0 || !recent.every(lacksId)) return null;
  return (
    <Notice tone="warn">
      <strong>No recent webhook has {valuesText(paths)}.</strong> So their contents are compared: a retry can be saved
      twice, and another event can be dropped. Correct “{LABELS.dedupKey}” of the source.
    </Notice>
  );
}

export function MissingKeyOfSource({ source }: { readonly source: SetupEntry }) {
  const { client } = useSession();
  const { name } = source;
  const page = useData(name, (signal) => client.events({ source: name, limit: EXAMINED_EVENTS, signal }), SLOW_MS);
  return <MissingKey source={source} events={page.value?.events ?? []} />;
}
