// Webhooks that wait on disk for Redis.
import { ProblemError } from '../../../client/index.ts';
import { sectionFor } from '../../../src/features/status/manual-links.ts';
import type { Snapshot } from '../../../src/features/status/report.ts';
import { counted } from '../format.ts';
import { pathTo } from '../router.ts';
import { Help } from '../ui/help.tsx';
import { Notice } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { SLOW_MS } from '../use-data.ts';
import { useStatus } from './use-status.ts';

type Props = { readonly snapshot: Snapshot | null | undefined };

function HeldNotice({ snapshot }: Props) {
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

function HeldSentence({ snapshot }: Props) {
  const { webhooks = 0, since = null } = snapshot?.holding ?? {};
  if (since === null) return null;
  return (
    <>
      {counted(webhooks, 'webhook')} held on disk since <Clock at={since} /> will be saved when Redis works again.{' '}
    </>
  );
}

/** In place of all other notices, which would only say the same. */
export const RedisDownNotice = ({ snapshot }: Props) => (
  <Notice tone="bad">
    <b>Redis is not responding, so this page is out of date.</b> <HeldSentence snapshot={snapshot} />
    <a href={pathTo('overview')}>See the overview</a>
  </Notice>
);

/** For a page that does not load the status otherwise. */
export const RedisDown = () => <RedisDownNotice snapshot={useStatus(SLOW_MS).value} />;

export const outageIn = (snapshot: Props['snapshot']) =>
  snapshot?.openProblems.find(({ kind }) => kind === 'redis-away');

/** One banner for an outage of Redis and the webhooks that it holds up. A request can fail before the status has the problem. */
export function OutageNotice({ snapshot, lacksRedis = false }: Props & { readonly lacksRedis?: boolean }) {
  const problem = outageIn(snapshot);
  if (problem === undefined && !lacksRedis) return <HeldNotice snapshot={snapshot} />;
  return (
    <Notice tone="bad">
      <b>{problem?.text ?? 'Redis is not responding in time. If that lasts, run "./items doctor".'}</b>{' '}
      <HeldSentence snapshot={snapshot} />
      {lacksRedis && 'The figures below may be out of date. '}
      <Help section={sectionFor(problem ?? { kind: 'redis-away', text: '' })} />
    </Notice>
  );
}

export const NoHoldingNote = ({ snapshot }: Props) =>
  snapshot?.holding === null ? (
    <p class="muted">
      This deployment rejects webhooks while Redis is down or full. To hold them on disk instead, set{' '}
      <code>HOLD_URL</code>.
    </p>
  ) : null;
