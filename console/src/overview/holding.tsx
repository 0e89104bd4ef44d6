// Webhooks that wait on disk for Redis.
import { ProblemError } from '../../../client/index.ts';
import type { Snapshot } from '../../../src/status/report.ts';
import { counted } from '../format.ts';
import { pathTo } from '../router.ts';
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

/** The code has other reasons too, such as a site that is a standby. */
export const isRedisDown = (error: unknown): boolean =>
  error instanceof ProblemError && error.code === 'store-unavailable' && /did not respond/.test(error.message);

/** In place of all other notices, which would only say the same. */
export function RedisDownNotice({ snapshot }: Props) {
  const { webhooks = 0, since = null } = snapshot?.holding ?? {};
  return (
    <Notice tone="bad">
      <b>Redis is not responding, so this page is out of date.</b>{' '}
      {since !== null && (
        <>
          {counted(webhooks, 'webhook')} held on disk since <Clock at={since} /> will be saved when it is back.{' '}
        </>
      )}
      <a href={pathTo('overview')}>See the overview</a>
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
