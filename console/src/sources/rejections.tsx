// Requests that a source has rejected, with the true reason.
import type { Rejection } from '../../../client/index.ts';
import { bytes, number, sentence } from '../format.ts';
import { inWordsOfForm } from '../setup/labels.ts';
import { Icon } from '../ui/icon.tsx';
import { Badge, Facts } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { reasonText } from './source-texts.ts';

/** The save can go on after the response, or have reached Redis before. */
const UNCONFIRMED = new Set(['not-replicated', 'store-unavailable']);

export function RejectionRow({ rejection }: { readonly rejection: Rejection }) {
  const { at, detail, status, count } = rejection;
  const mayBeSaved = UNCONFIRMED.has(rejection.reason);
  return (
    <details class="rejection">
      <summary>
        <Icon name="next" />
        <span class="muted">
          <Clock at={at} />
        </span>
        <Badge tone={mayBeSaved ? 'warn' : 'bad'}>
          {reasonText(rejection)}
          {count > 1 && ` × ${number(count)}`}
        </Badge>
        <span>
          {mayBeSaved
            ? `The sender got ${status}, but ${count > 1 ? 'they' : 'it'} may have been saved.`
            : sentence(rejection.reason === 'signature-format' ? inWordsOfForm(detail) : detail)}
        </span>
      </summary>
      <RequestFacts request={rejection} />
    </details>
  );
}

export function RequestFacts({ request }: { readonly request: Rejection }) {
  const { status, requestId, method, address, userAgent, contentType, bodyBytes, headerNames } = request;
  return (
    <Facts
      facts={[
        ['Request', `${method} from ${address}`],
        ['Our response', `HTTP ${status}`],
        ['User agent', userAgent],
        ['Body', [contentType, bodyBytes === null ? null : bytes(bodyBytes)].filter(Boolean).join(', ') || null],
        ['Request id in the log', <code key="id">{requestId}</code>],
        ['Its headers', <code key="names">{headerNames.join(', ')}</code>],
      ]}
    />
  );
}
