// A body that is no text: what it is, and its first bytes.
import { hexLines } from './binary-text.ts';
import type { StoredEvent } from './stored-event.ts';

const SHOWN_BYTES = 128;

export function BinaryBody({ original: { headers, body } }: StoredEvent) {
  const kinds = [headers['content-type'], headers['content-encoding']].filter(Boolean).join(', ');
  const rest = body.length > SHOWN_BYTES ? ` These are the first ${SHOWN_BYTES} bytes.` : '';
  return (
    <div class="stack tight">
      <p>
        <b>Binary data</b>
        {kinds !== '' && ` (${kinds})`}.<span class="muted">{rest}</span>
      </p>
      <pre>{hexLines(body.subarray(0, SHOWN_BYTES))}</pre>
    </div>
  );
}
