// Delivers the events from a time again, or those of a span of time. It shows how many first.
import { useState } from 'preact/hooks';
import type { SubscriptionState } from '../../../client/index.ts';
import { RECENT } from '../events/filters.tsx';
import { counted } from '../format.ts';
import { messageOf, useSession } from '../session.ts';
import { Action, Dialog, good, type Message } from '../ui/actions.tsx';
import { Notice } from '../ui/parts.tsx';
import { mistakeInSpan, TimeField, timeInputAt } from '../ui/time-field.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { heldText } from './backlog.tsx';

const inputAgo = (ms: number) => timeInputAt(Date.now() - ms);

export function ReplayDialog({ state, onClose }: { readonly state: SubscriptionState; readonly onClose: () => void }) {
  const subscription = useSession().client.subscription(state.name);
  const [start, setStart] = useState(() => inputAgo(3_600_000));
  const [end, setEnd] = useState(timeInputAt(null));
  const mistake = mistakeInSpan(start, end);
  const since = mistake === null ? (start.time ?? null) : null;
  const until = end.time;
  async function preview(signal: AbortSignal) {
    if (since === null) return { count: null, maySkip: false };
    const [count, maySkip] = await Promise.all([
      subscription.countMatches(since, { until, signal }),
      // A replay without an end moves the position of the subscription, also forward.
      until === undefined && subscription.wouldSkip(since, { signal }),
    ]);
    return { count, maySkip };
  }
  const { value, error } = useData(`${since} ${until}`, preview, LIVE_MS);
  const { count, maySkip = false } = value ?? {};
  async function replayAll(from: string): Promise<number> {
    const replayed = await subscription.countMatches(from);
    await subscription.seek(from, { acceptLoss: maySkip }).finally(onClose);
    return replayed;
  }
  /** After an error, the dialog offers the rest. */
  async function replaySpan(from: string, to: string): Promise<number> {
    let reached: string | undefined;
    const replayed = await subscription
      .replay(from, to, { onProgress: (time) => (reached = time) })
      .catch((failure: unknown) => {
        if (reached !== undefined) setStart(timeInputAt(Date.parse(reached)));
        throw failure;
      });
    onClose();
    return replayed;
  }
  async function replay(): Promise<Message> {
    const replayed = await (until === undefined ? replayAll(since ?? '') : replaySpan(since ?? '', until));
    return good(`Replaying ${counted(replayed, 'event')} to ${state.name}.${heldText([state])}`);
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
          {state.name} has undelivered events from before this time. Those that nobody has taken yet would be{' '}
          <b>skipped</b>. To keep them, choose an earlier time, or an end.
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
