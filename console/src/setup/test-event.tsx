// Sends a signed test event to a source, after a warning.
import { useState } from 'preact/hooks';
import { useSession } from '../session.ts';
import { announce, Dialog, good } from '../ui/actions.tsx';
import { Icon } from '../ui/icon.tsx';
import { Cancel } from './secrets.tsx';
import { ChangeForm, useChange } from './use-change.tsx';

export const TEST_TYPE = 'item_integration.test';

type Props = {
  readonly source: string;
  /** The id is null if the event is held. */
  readonly onSent?: (id: string | null) => void;
};

export function TestEventButton({ source, onSent }: Props) {
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <button type="button" class="button" onClick={() => setAsking(true)}>
        <Icon name="send" />
        Send a test event…
      </button>
      {isAsking && <TestEventDialog source={source} onSent={onSent ?? (() => {})} onClose={() => setAsking(false)} />}
    </>
  );
}

function TestEventDialog({ source, onSent, onClose }: Required<Props> & { readonly onClose: () => void }) {
  const { client } = useSession();
  const change = useChange();
  async function send(): Promise<void> {
    const { id } = await client.setup.sendTestEvent(source);
    announce(good(id === null ? 'The test event is held until Redis is back.' : 'Sent a test event.'));
    onClose();
    onSent(id);
  }
  return (
    <Dialog title={`Send a test event to ${source}?`} help="docs/setup.md#send-a-test-event" onClose={onClose}>
      <ChangeForm change={change} task={send} verb="Send it" others={<Cancel onClick={onClose} />}>
        <p>
          <b>It becomes a real event.</b> It is saved, and goes to every subscription that wants it. Your handler can
          tell it by its type, <code>{TEST_TYPE}</code>.
        </p>
        <p class="muted">
          It is signed with the secret that you have stored, so it does not show whether the sender has the same one.
        </p>
      </ChangeForm>
    </Dialog>
  );
}
