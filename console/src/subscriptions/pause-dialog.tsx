// Pauses a subscription for a while, or gives its pause another end.
import { useState } from 'preact/hooks';
import type { SubscriptionState } from '../../../client/index.ts';
import { clock, localInput } from '../format.ts';
import { useSession } from '../session.ts';
import { Action, Choice, Dialog, good, type Message } from '../ui/actions.tsx';

const LENGTHS = [
  ['15m', '15 minutes'],
  ['1h', '1 hour'],
  ['8h', '8 hours'],
  ['1d', '1 day'],
  ['until', 'Until…'],
] as const;

export function PauseDialog({ state, onClose }: { readonly state: SubscriptionState; readonly onClose: () => void }) {
  const { name } = state;
  const subscription = useSession().client.subscription(name);
  const [length, setLength] = useState<(typeof LENGTHS)[number][0]>('1h');
  const [input, setInput] = useState(() => localInput(Date.now() + 3_600_000));
  const untilMs = Date.parse(input);
  async function pause(): Promise<Message> {
    const end = length === 'until' ? { until: new Date(untilMs).toISOString() } : { for: length };
    const { pausedUntil } = await subscription.pause(end);
    onClose();
    return good(`Paused ${name} until ${pausedUntil ? clock(Date.parse(pausedUntil), Date.now()) : 'it is resumed'}.`);
  }
  return (
    <Dialog title={`Pause ${name} for a while`} help="docs/subscriptions.md#pause-and-resume" onClose={onClose}>
      <p class="muted">
        {state.sources?.includes('notices') === true
          ? 'It continues by itself. While all subscriptions of notices are paused, nothing is reported. Problems that are still open afterwards are reported then.'
          : 'Its events are saved and wait. It continues by itself, or earlier if you resume it.'}
      </p>
      <Choice label="Length of the pause" options={LENGTHS} value={length} onChange={setLength} />
      {length === 'until' && (
        <label class="labelled">
          Until
          <input
            class="field"
            type="datetime-local"
            value={input}
            onInput={(event) => setInput(event.currentTarget.value)}
          />
        </label>
      )}
      <div class="row end">
        <button class="button" onClick={onClose}>
          Cancel
        </button>
        <Action icon="pause" kind="primary" isDisabled={length === 'until' && Number.isNaN(untilMs)} run={pause}>
          Pause
        </Action>
      </div>
    </Dialog>
  );
}
