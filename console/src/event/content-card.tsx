// The content of an event, and the request as it came.
import { useMemo, useState } from 'preact/hooks';
import { bytes, number } from '../format.ts';
import { Action, Choice, copy } from '../ui/actions.tsx';
import { saveFile } from '../ui/download.ts';
import { Icon } from '../ui/icon.tsx';
import { Badge, Card } from '../ui/parts.tsx';
import { BinaryBody } from './binary-body.tsx';
import { withoutFiles } from './binary-text.ts';
import { textOf } from './curl.ts';
import { fieldOf, typeOfForm } from './form-fields.ts';
import { JsonTree } from './json-tree.tsx';
import { LongText, patternFor } from './marked-text.tsx';
import type { StoredEvent } from './stored-event.ts';

const TABS = [
  ['content', 'Formatted'],
  ['request', 'Request'],
] as const;
const UNFOLDED_LINES = 400;
const TEXT_LENGTH = 30_000;
const MAX_FIELDS = 500;

type Props = { readonly event: StoredEvent; readonly pattern: RegExp | null };

export function ContentCard({ event, searched }: { readonly event: StoredEvent; readonly searched: string }) {
  const [tab, setTab] = useState<'content' | 'request'>('content');
  const [isFolded, setFolded] = useState(false);
  const pattern = useMemo(() => patternFor(searched), [searched]);
  const text = useMemo(() => (event.json.startsWith('"') ? (JSON.parse(event.json) as string) : null), [event]);
  const { isBinary, sizeBytes } = event.summary;
  // As a text, each byte that is not ASCII counts twice.
  const isSizeOfBody = isBinary || (text !== null && hasFiles(event, text));
  const actions = (
    <>
      {tab === 'content' && text === null && (
        <button class="quiet" onClick={() => setFolded(!isFolded)}>
          {isFolded ? 'Unfold' : 'Fold'}
        </button>
      )}
      {!isBinary && <Action icon="copy" label="Copy the content" run={() => copy(text ?? event.json, 'the content')} />}
      <button class="quiet" aria-label="Download the body" title="Download the body" onClick={() => download(event)}>
        <Icon name="download" />
      </button>
      <Choice label="View" options={TABS} value={tab} onChange={setTab} />
    </>
  );
  return (
    <Card title="Content" note={bytes(isSizeOfBody ? event.original.body.length : sizeBytes)} actions={actions}>
      <div
        class="content"
        tabIndex={0}
        role="group"
        aria-label={tab === 'content' ? 'Formatted content' : 'Request as it came'}
      >
        {tab === 'request' && <Request event={event} pattern={pattern} />}
        {tab === 'content' && text === null && (
          <JsonTree text={event.json} pattern={pattern} maxLines={isFolded ? 0 : UNFOLDED_LINES} />
        )}
        {tab === 'content' && text !== null && <Text event={event} text={text} pattern={pattern} />}
      </div>
    </Card>
  );
}

const typeOf = ({ original }: StoredEvent): string => original.headers['content-type'] ?? '';
const hasFiles = (event: StoredEvent, text: string): boolean => withoutFiles(text, typeOf(event)) !== text;

function Text({ event, text, pattern }: Props & { readonly text: string }) {
  if (event.summary.isBinary) return <BinaryBody {...event} />;
  const type = typeOf(event);
  // Tools such as curl give any text this type.
  if (/^application\/x-www-form-urlencoded/i.test(type) && /^[^\s={]+=/.test(text)) {
    const fields = text.split('&').filter(Boolean);
    const ofForm = typeOfForm(text, type);
    return (
      <>
        <Pairs pairs={fields.slice(0, MAX_FIELDS).map((field) => fieldOf(field, ofForm))} pattern={pattern} />
        {fields.length > MAX_FIELDS && (
          <p class="muted">{number(fields.length - MAX_FIELDS)} more fields are under Request.</p>
        )}
      </>
    );
  }
  return (
    <pre>
      <LongText text={withoutFiles(text, type)} pattern={pattern} firstLength={TEXT_LENGTH} />
    </pre>
  );
}

export function Pairs({
  pairs,
  pattern,
}: {
  readonly pairs: readonly [string, string][];
  readonly pattern: RegExp | null;
}) {
  return (
    <dl class="pairs">
      {pairs.map(([name, value], index) => (
        <div key={index}>
          <dt>
            <LongText text={name} pattern={pattern} firstLength={200} />
          </dt>
          <dd>
            <LongText text={value} pattern={pattern} firstLength={400} />
          </dd>
        </div>
      ))}
    </dl>
  );
}

function Request({ event: { summary, original, webhookSource }, pattern }: Props) {
  const { method, query, headers, body, withheld, isReconstructed, isVerified } = original;
  const text = useMemo(() => (summary.isBinary ? null : textOf(body)), [body]);
  return (
    <div class="stack">
      {isReconstructed ? (
        <p class="muted">No request was kept for this event, so this one is made from its content.</p>
      ) : (
        <div class="row">
          <code>
            <b>{method}</b> {webhookSource?.path}
            {original.path}
            {query !== '' && `?${query}`}
          </code>
          {isVerified && (
            <Badge tone="good" icon="check">
              Sender verified
            </Badge>
          )}
        </div>
      )}
      <h3>Headers</h3>
      <Pairs pairs={Object.entries(headers)} pattern={pattern} />
      {withheld.length > 0 && (
        <p class="muted">
          Withheld as credentials: {withheld.join(', ')}. A push has only those that the source checks. If one is no
          secret, list it in <code>headers</code> or <code>parameters</code> of the source.
        </p>
      )}
      <h3>Body</h3>
      {text === null ? (
        <p class="muted">
          These {bytes(body.length)} are {summary.isBinary ? 'binary data' : 'compressed or not UTF-8'}. Download them
          to see them as they came.
        </p>
      ) : (
        <pre>
          <LongText text={text} pattern={pattern} firstLength={TEXT_LENGTH} />
        </pre>
      )}
    </div>
  );
}

/** With a name that no program runs or shows as a page. */
function download({ summary, original }: StoredEvent): void {
  const ending = summary.isBinary || textOf(original.body) === null ? 'bin' : 'txt';
  saveFile(`${summary.id}.${ending}`, original.body.slice());
}
