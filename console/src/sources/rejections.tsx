// Requests that a source has rejected, with the true reason.
import type { Rejection } from '../../../client/index.ts';
import { bytes, capitalised, number, sentence } from '../format.ts';
import { Icon } from '../ui/icon.tsx';
import { Badge, Facts } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';

const REASONS: Readonly<Record<string, string>> = {
  'signature-missing': 'No signature',
  'signature-wrong': 'Wrong signature',
  'signature-stale': 'Signature too old',
};

export function reasonText({ reason }: Rejection): string {
  return REASONS[reason] ?? capitalised(reason.replaceAll('-', ' '));
}

export function RejectionRow({ rejection }: { readonly rejection: Rejection }) {
  const { at, detail, status, count, requestId, method, address, userAgent, contentType, bodyBytes, headerNames } =
    rejection;
  return (
    <details class="rejection">
      <summary>
        <Icon name="next" />
        <span class="muted">
          <Clock at={at} />
        </span>
        <Badge tone="bad">
          {reasonText(rejection)}
          {count > 1 && ` × ${number(count)}`}
        </Badge>
        <span>{sentence(detail)}</span>
      </summary>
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
    </details>
  );
}
