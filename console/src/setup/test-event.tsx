// Sends a signed test event to a source, after a warning.
import { useState } from 'preact/hooks';
import type { EventSummary, SetupEntry, SetupList } from '../../../client/index.ts';
import { go, pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { announce, Dialog, good } from '../ui/actions.tsx';
import { SelectField } from '../ui/fields.tsx';
import { Icon } from '../ui/icon.tsx';
import { Cancel } from './secrets.tsx';
import { ChangeForm, useChange } from './use-change.tsx';
import { takesSpace } from './spaces-field.tsx';
import { entryIn, NOTICES_PATH, useSetup } from './use-setup.tsx';

export const TEST_TYPE = 'item_integration.test';

/** A test event says nothing about the sender's address and secret. */
export const isOfSender = ({ type }: EventSummary): boolean => type !== TEST_TYPE;

/** The id is null if the event is held. */
export const showEvent = (id: string | null): void => void (id !== null && go(pathTo('events', id)));

const takes = ({ entry }: SetupEntry, source: SetupEntry): boolean =>
  takesSpace(entry, source.entry['space']) && [entry['sources'] ?? source.name].flat().includes(source.name);

const namesOf = (entries: readonly SetupEntry[]): string[] => [...new Set(entries.map(({ name }) => name))];

type Props = {
  /** The person chooses one of them. */
  readonly sources: readonly string[];
  readonly onSent?: (id: string | null) => void;
};

export function TestEventButton({ sources, onSent }: Props) {
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <button type="button" class="button" onClick={() => setAsking(true)}>
        <Icon name="send" />
        Send a test event…
      </button>
      {isAsking && <TestEventDialog sources={sources} onSent={onSent ?? (() => {})} onClose={() => setAsking(false)} />}
    </>
  );
}

/** A test event comes through a source, so there is none for a subscription that takes only API clients. */
export function TestSubscriptionButton({
  name,
  list,
}: {
  readonly name: string;
  readonly list: SetupList | null | undefined;
}) {
  const subscription = entryIn(list, 'subscriptions', name);
  if (!list || subscription === undefined) return null;
  if (subscription.entry['space'] === '_service') {
    return (
      <a class="button" href={NOTICES_PATH}>
        <Icon name="send" />
        Test the notices
      </a>
    );
  }
  const sources = namesOf(list.sources.filter((source) => takes(subscription, source)));
  // The event can be of another space than this page.
  const onSent = subscription.entry['spaces'] === undefined ? showEvent : () => {};
  return sources.length === 0 ? null : <TestEventButton sources={sources} onSent={onSent} />;
}

function TestEventDialog({ sources, onSent, onClose }: Required<Props> & { readonly onClose: () => void }) {
  const { client } = useSession();
  const change = useChange();
  const [source, setSource] = useState(sources[0] ?? '');
  const list = useSetup().value;
  const entry = entryIn(list, 'sources', source);
  const takers = namesOf(list?.subscriptions.filter((one) => entry && takes(one, entry)) ?? []);
  async function send(): Promise<void> {
    const { id } = await client.setup.sendTestEvent(source);
    announce(good(id === null ? 'The test event is held until Redis is back.' : 'Sent a test event.'));
    onClose();
    onSent(id);
  }
  function choose(name: string): void {
    setSource(name);
    change.forgetError();
  }
  return (
    <Dialog title={`Send a test event to ${source}?`} help="docs/setup.md#send-a-test-event" onClose={onClose}>
      <ChangeForm change={change} task={send} verb="Send it" others={<Cancel onClick={onClose} />}>
        {sources.length > 1 && (
          <SelectField label="Source" options={sources.map((name) => [name, name])} value={source} onChange={choose} />
        )}
        <p>
          <b>It becomes a real event.</b> It is saved, and goes to every subscription of this source{' '}
          {takers.length > 0 && `(${takers.join(', ')}) `}whose filter takes it. Your handler can tell it by its type,{' '}
          <code>{TEST_TYPE}</code>.
        </p>
        <p class="muted">
          It is signed with the secret that you have stored, so it does not show whether the sender has the same one.
        </p>
      </ChangeForm>
    </Dialog>
  );
}
