// What has failed in a period, when and why.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { FailedAttempts, FailureSpan } from '../../../client/index.ts';
import { causeText } from '../../../src/features/status/attempt-texts.ts';
import { capitalised, counted, minuteText, number } from '../format.ts';
import { eventsPath } from '../router.ts';
import { useSession } from '../session.ts';
import { Answer } from '../ui/answer.tsx';
import { Badge, Card } from '../ui/parts.tsx';
import { useData } from '../use-data.ts';

/** Each row asks for the delivery history of an event. */
const SHOWN_ROWS = 5;
const ANSWER_EVERY_MS = 60_000;
const MINUTE_MS = 60_000;

export function FailuresCard({ note, rows }: { readonly note: string; readonly rows: readonly ComponentChildren[] }) {
  const [limit, setLimit] = useState(SHOWN_ROWS);
  if (rows.length === 0) return null;
  return (
    <Card title="Failures" note={note}>
      {rows.slice(0, limit)}
      {rows.length > limit && (
        <p class="card-foot">
          <button class="button" onClick={() => setLimit(limit + 2 * SHOWN_ROWS)}>
            Show more ({rows.length - limit})
          </button>
        </p>
      )}
    </Card>
  );
}

type Props = {
  readonly subscription: string;
  readonly failure: FailedAttempts;
  readonly isNamed?: boolean;
};

export const sizeOf = ({ count, postponed = 0 }: FailureSpan): number => count + postponed;

/** The events that arrived in this time, and since its example arrived. An id begins with that time. */
function pathOfEvents(subscription: string, { firstAt, lastAt }: FailureSpan, exampleId: string): string {
  const firstMs = Math.min(Date.parse(firstAt), Number.parseInt(exampleId, 10));
  const [since = '', until = ''] = [firstMs - MINUTE_MS, Date.parse(lastAt) + MINUTE_MS].map((ms) =>
    new Date(ms - (ms % MINUTE_MS)).toISOString(),
  );
  return eventsPath({ subscription, since, until });
}

export function FailureRow({ subscription, failure, isNamed = false }: Props) {
  const { client } = useSession();
  const { count, postponed = 0, status, peak } = failure;
  const span = sizeOf(peak) > sizeOf(failure) / 2 ? peak : failure;
  const { id, at } = failure.example ?? { id: span.lastId, at: span.lastAt };
  // An attempt is noted before it is counted. Later ones of the same event can have another cause.
  const load = async (signal: AbortSignal) =>
    (await client.timeline(id, { signal }))?.entries
      .filter((entry) => entry.kind === 'attempt')
      .filter((one) => one.subscription === subscription && one.result !== 'delivered' && one.status === status)
      .findLast((one) => Date.parse(one.at) <= Date.parse(at));
  // The id changes with each failure, and an example from the same minute is as good.
  const example = useData(subscription, load, ANSWER_EVERY_MS, at.slice(0, 16)).value;
  const [from, until] = [span.firstAt, span.lastAt].map((time) => minuteText(Date.parse(time), Date.now()));
  return (
    <a class="entry failure" href={pathOfEvents(subscription, span, id)}>
      <div class="row">
        {isNamed && <b>{subscription}</b>}
        <Badge tone="bad">{capitalised(causeText(failure))}</Badge>
        {count > 0 && <span>{counted(count, 'attempt')}</span>}
        <span class="muted">
          {postponed > 0 && `${count > 0 ? 'and ' : ''}postponed deliveries `}
          {sizeOf(span) < sizeOf(failure) && (postponed > 0 ? 'mostly ' : `${number(span.count)} of them `)}
          {from === until ? `at ${from}` : `from ${from} to ${until}`}
        </span>
      </div>
      {example && (
        <Answer
          error={example.error === `status ${status}` ? null : example.error}
          status={null}
          answer={example.answer}
        />
      )}
    </a>
  );
}
