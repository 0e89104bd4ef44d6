// The events of a subscription that are about to expire, and those that it has missed.
import type { SubscriptionState } from '../../../client/index.ts';
import { sectionFor } from '../../../src/features/status/manual-links.ts';
import { useSession } from '../session.ts';
import { Action, good, type Message } from '../ui/actions.tsx';
import { Help } from '../ui/help.tsx';
import { Notice } from '../ui/parts.tsx';

export function LossNotices({ name, problems }: SubscriptionState) {
  const { client, access } = useSession();
  async function dismiss(): Promise<Message> {
    await client.subscription(name).dismissMissed();
    return good('Dismissed. The next missed event is reported again.');
  }
  const losses = problems.filter(({ kind }) => kind === 'items-expiring' || kind === 'items-missed');
  return (
    <>
      {losses.map((loss) => (
        <Notice key={loss.kind} tone="bad">
          <p>
            {loss.text} <Help section={sectionFor(loss)} />
          </p>
          {loss.kind === 'items-missed' && access.may.manage && (
            <p>
              <Action run={dismiss}>Dismiss</Action>
            </p>
          )}
        </Notice>
      ))}
    </>
  );
}
