// Requests that were no event.
import { number, sentence } from '../format.ts';
import { useSession } from '../session.ts';
import { Icon } from '../ui/icon.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Badge, Card } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { RequestFacts } from './rejections.tsx';

const REASONS: Readonly<Record<string, string>> = {
  'no-event': 'No event',
  'query-ignored': 'Query not saved',
  'signature-test': 'Signature test',
};

export function Checks({ name }: { readonly name: string }) {
  const { client } = useSession();
  const data = useData(name, (signal) => client.source(name).checks({ signal }), 2 * LIVE_MS);
  if (!data.value?.length) return null;
  return (
    <Card title="Verification handshakes" note="requests without an event, which were not saved; newest first">
      <Loaded data={data}>
        {(checks) => (
          <>
            {checks.map((check) => (
              <details class="rejection" key={`${check.at} ${check.requestId}`}>
                <summary>
                  <Icon name="next" />
                  <span class="muted">
                    <Clock at={check.at} />
                  </span>
                  <Badge tone={check.reason === 'query-ignored' ? 'warn' : 'plain'}>
                    {REASONS[check.reason] ?? 'Handshake'}
                    {check.count > 1 && ` × ${number(check.count)}`}
                  </Badge>
                  <span>{sentence(check.detail)}</span>
                </summary>
                <RequestFacts request={check} />
              </details>
            ))}
          </>
        )}
      </Loaded>
    </Card>
  );
}
