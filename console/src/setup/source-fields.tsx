// The common fields of a source.
import { useState } from 'preact/hooks';
import type { EntryDefinition } from '../../../client/index.ts';
import { duplicatesText } from '../sources/source-rows.ts';
import { senderName } from '../sources/source-texts.ts';
import { type Options, SelectField } from '../ui/fields.tsx';
import { Notice } from '../ui/parts.tsx';
import { keyPartOf } from './conditions.ts';
import { type DraftProps, EntryField } from './draft-fields.tsx';
import { listIn, numberIn, oneOrListIn, textOf, timeIn, valueAt, withValue } from './draft.ts';
import { LABELS, type Path } from './labels.ts';
import { API_KEY, schemeOf, withScheme } from './modes.ts';

const OTHERS: Options = [
  ['hmac', 'Not listed: it signs with an HMAC'],
  ['token', 'Not listed: it sends a token'],
  ['basic', 'Not listed: it sends a user and a password'],
  [API_KEY, 'Not listed: it sends an API key of this service'],
  ['none', 'Not listed: accept everybody'],
];
const plain = (...values: string[]): Options => values.map((value) => [value, value]);

/** People also write `30`. */
const daysIn = (text: string): string => timeIn(text).replace(/^\d+$/, '$&d');

type Props = DraftProps & { readonly senders: readonly string[] };

export function SenderFields({ senders, ...draft }: Props) {
  const { entry, onChange } = draft;
  const scheme = schemeOf(entry);
  const [first] = useState(scheme);
  const known: Options = [...senders.map((name) => [name, senderName(name)] as const), ...OTHERS];
  const choice = (path: Path, options: Options) => (
    <SelectField
      label={LABELS[path]}
      options={options}
      value={textOf(valueAt(entry, path)) || (options[0]?.[0] ?? '')}
      onChange={(value) => onChange(withValue(entry, path, value))}
    />
  );
  return (
    <>
      <SelectField
        label={LABELS.verify}
        options={known.some(([name]) => name === first) ? known : [...known, ...plain(first)]}
        value={scheme}
        onChange={(chosen) => onChange(withScheme(entry, chosen))}
      />
      {scheme === 'hmac' && (
        <div class="halves">
          <EntryField
            {...draft}
            path="verify.header"
            placeholder="x-signature"
            required={valueAt(entry, 'verify.in') === undefined}
          />
          <EntryField {...draft} path="verify.prefix" hint="If any, such as sha256=" />
          {choice('verify.algorithm', plain('sha256', 'sha1', 'sha512'))}
          {choice('verify.encoding', plain('hex', 'base64'))}
        </div>
      )}
      {scheme === 'token' && <EntryField {...draft} path="verify.in" hint="Such as query:token or header:x-token" />}
      {scheme === API_KEY && (
        <EntryField
          {...draft}
          path="clients"
          read={listIn}
          hint="The names of their API keys, such as acme, bolt. If empty, every client that may save is accepted."
        />
      )}
      {scheme === 'none' && entry['allow'] === undefined && (
        <Notice tone="warn">Everybody who knows the URL can then post events.</Notice>
      )}
    </>
  );
}

/** It says how it has read the text, because a bare name can be a header or a field. */
export const DedupKeyField = ({
  entry,
  onChange,
  isRequired = false,
}: DraftProps & { readonly isRequired?: boolean }) => (
  <EntryField
    {...{ entry, onChange }}
    path="dedupKey"
    read={(text) => oneOrListIn(listIn(text).map(keyPartOf).join())}
    required={isRequired}
    hint={
      <>
        The sender’s id of an event, such as header:x-event-id or body:/id.{' '}
        {(entry['dedupKey'] !== undefined || !isRequired) && <b>{duplicatesText(entry)}</b>}
      </>
    }
  />
);

const VersionFields = (draft: DraftProps) => (
  <>
    <EntryField
      {...draft}
      path="versionOf"
      read={(text) => oneOrListIn(listIn(text).map(keyPartOf).join())}
      hint="The key of a product or an order, such as body:/sku. An event is then compared only with the newest version of its object."
    />
    {(draft.entry['versionOf'] ?? draft.entry['version']) !== undefined && (
      <EntryField
        {...draft}
        path="version"
        read={(text) => listIn(text).map(keyPartOf).join()}
        hint="A number or a time, such as body:/updated_at. An older event is then not saved. If empty, the order of arrival decides."
      />
    )}
  </>
);

function RateLimitFields({ entry, onChange }: DraftProps) {
  const change = (next: EntryDefinition): void =>
    onChange(textOf(next['rateLimit']) === '{}' ? withValue(next, 'rateLimit', undefined) : next);
  const draft = { entry, onChange: change, read: numberIn };
  return (
    <div class="halves">
      <EntryField
        {...draft}
        path="rateLimit.perSecond"
        hint="At each instance. Further ones get 429 or 503, and are not saved. If empty, there is no limit."
      />
      <EntryField {...draft} path="rateLimit.burst" hint="If empty, ten times as many." />
    </div>
  );
}

export const SourceFields = ({ senders, ...draft }: Props) => (
  <>
    <SenderFields {...draft} senders={senders} />
    <EntryField
      {...draft}
      path="allow"
      read={(text) => listIn(text.replaceAll(/[\s"[\]]+/g, ','))}
      hint="Those that the sender publishes, such as 192.0.2.0/24, 2001:db8::/32. If empty, every address is accepted."
    />
    <DedupKeyField {...draft} />
    <VersionFields {...draft} />
    <EntryField
      {...draft}
      path="expectEvery"
      read={timeIn}
      hint="Such as 1 hour or 2 days. If no webhook arrives for this long, you get a notice."
    />
    <EntryField
      {...draft}
      path="forgetAfter"
      read={daysIn}
      hint="Such as 90 days, at least 7 days. Older events are erased for good, and a later duplicate is a new event. Erasing begins a day after you save. If empty, this source erases nothing."
    />
    <RateLimitFields {...draft} />
  </>
);
