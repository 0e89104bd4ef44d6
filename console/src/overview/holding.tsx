// Webhooks that wait on disk for Redis.
import type { Snapshot } from '../../../src/status/report.ts';
import { counted } from '../format.ts';
import { Notice } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';

type Props = { readonly snapshot: Snapshot | null | undefined };

export function HeldNotice({ snapshot }: Props) {
  const { webhooks = 0, since = null } = snapshot?.holding ?? {};
  if (since === null) return null;
  return (
    <Notice tone="warn">
      <b>
        {counted(webhooks, 'webhook')} held on disk since <Clock at={since} />.
      </b>{' '}
      Held webhooks are saved as soon as Redis can take them. Until then, no list or search finds them.
    </Notice>
  );
}

export const NoHoldingNote = ({ snapshot }: Props) =>
  snapshot?.holding === null ? (
    <p class="muted">
      This set-up turns webhooks away while Redis is down or full. To hold them on disk instead, set{' '}
      <code>HOLD_URL</code>.
    </p>
  ) : null;
