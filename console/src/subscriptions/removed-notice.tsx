// A subscription that is no longer in the file, and the button that deletes the rest of it.
import { useState } from 'preact/hooks';
import type { SubscriptionState } from '../../../client/index.ts';
import { counted } from '../format.ts';
import { go, pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { Action, Dialog, good, type Message } from '../ui/actions.tsx';
import { Icon } from '../ui/icon.tsx';
import { Notice } from '../ui/parts.tsx';

export function RemovedNotice({ name, leased, waiting, parked }: SubscriptionState) {
  const { client, access } = useSession();
  const [isAsking, setAsking] = useState(false);
  const open = leased + waiting + parked;
  async function remove(): Promise<Message> {
    await client
      .subscription(name)
      .delete()
      .finally(() => setAsking(false));
    go(pathTo('subscriptions'), 'replace');
    return good(`Deleted ${name}.`);
  }
  return (
    <>
      <Notice tone="plain">
        <div class="stack tight">
          <p>
            It is no longer in the subscriptions file, and delivers nothing. If you put it back, it continues where it
            was.
          </p>
          {access.may.manage && (
            <div class="row">
              <button class="button" onClick={() => setAsking(true)}>
                <Icon name="trash" />
                Delete…
              </button>
            </div>
          )}
        </div>
      </Notice>
      {isAsking && (
        <Dialog title={`Delete ${name}?`} onClose={() => setAsking(false)}>
          <p>
            Its position and its history are deleted for good
            {open > 0 && `, with its list of ${counted(open, 'waiting or parked event')}`}. The events themselves stay
            saved.
          </p>
          <div class="row end">
            <button class="button" onClick={() => setAsking(false)}>
              Cancel
            </button>
            <Action kind="danger" run={remove}>
              Delete
            </Action>
          </div>
        </Dialog>
      )}
    </>
  );
}
