// Delivers the events from a time again, or those of a span of time. It shows how many first.
import { useState } from 'preact/hooks';
import type { SubscriptionState } from '../../../client/index.ts';
import { RECENT } from '../events/filters.tsx';
import { counted } from '../format.ts';
import { messageOf, useSession } from '../session.ts';
import { Action, Dialog, good, type Message } from '../ui/actions.tsx';
import { Notice } from '../ui/parts.tsx';
import { mistakeInSpan, TimeField, timeInputAt } from '../ui/time-field.tsx';
import { Clock } from '../ui/time.tsx';
import { useData } from '../use-data.ts';

const inputAgo = (ms: number) => timeInputAt(Date.now() - ms);

export function ReplayDialog({ state, onClose }: { readonly state: SubscriptionState; readonly onClose: () => void }) {
  const subscription = useSession().client.subscription(state.name);
  const [start, setStart] = useState(() => inputAgo(3_600_000));
  const [end, setEnd] = useState(timeInputAt(null));
  const mistake = mistakeInSpan(start, end);
  const since = mistake === null ? (start.time ?? null) : null;
  const until = end.time;
  const { value: count, error } = useData(
    `${since} ${until}`,
    async (signal) => (since === null ? null : await subscription.countMatches(since, { until, signal })),
    null,
  );
  const { oldestUnfinishedAt: oldest } = state;
  // A replay without an end moves the position of the subscription, also forward.
  const maySkip =
    until === undefined &&
    oldest !== null &&
    Date.parse(oldest) < Date.parse(since ?? '') &&
    (state.unread !== 0 || (state.setup?.orderKey ?? null) !== null);
  async function replay(): Promise<Message> {
    if (until === undefined) await subscription.seek(since ?? '', { acceptLoss: maySkip }).finally(onClose);
    else {
      // After an error, the dialog offers the rest.
      let reached: string | undefined;
      await subscription
        .replay(since ?? '', until, { onProgress: (time) => (reached = time) })
        .catch((failure: unknown) => {
          if (reached !== undefined) setStart(timeInputAt(Date.parse(reached)));
          throw failure;
        });
      onClose();
    }
    return good(`Replaying ${counted(count ?? 0, 'event')} to ${state.name}.`);
  }
  return (
    <Dialog title={`Replay to ${state.name}`} help="docs/subscriptions.md#replay" onClose={onClose}>
      <p class="muted">
        Its events from this time on, or only those before the end, are delivered again, also those that were delivered
        before. They keep their ids.
      </p>
      <TimeField label="From" value={start} onChange={setStart} />
      <div class="row">
        {RECENT.map(([text, ms]) => (
          <button key={text} class="button" onClick={() => setStart(inputAgo(ms))}>
            {text}
          </button>
        ))}
      </div>
      <TimeField label="Until (optional)" value={end} onChange={setEnd} />
      {error !== null && <Notice tone="bad">{messageOf(error)}</Notice>}
      <p class="answer" role="status">
        <b>
          {count === undefined
            ? 'Counting…'
            : count === null
              ? (mistake ?? 'Choose a time.')
              : `${counted(count, 'event')} would be delivered.`}
        </b>
      </p>
      {maySkip && (
        <Notice tone="warn">
          {state.name} has unfinished events since <Clock at={oldest} />. Those before the chosen time that nobody has
          taken yet would be <b>skipped</b>.
        </Notice>
      )}
      <div class="row end">
        <button class="button" onClick={onClose}>
          Cancel
        </button>
        <Action icon="replay" kind={maySkip ? 'danger' : 'primary'} isDisabled={!count} run={replay}>
          {count ? `Replay ${counted(count, 'event')}` : 'Replay'}
        </Action>
      </div>
    </Dialog>
  );
}
