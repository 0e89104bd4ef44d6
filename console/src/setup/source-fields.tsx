// The common members of a source.
import type { EntryDefinition } from '../../../client/index.ts';
import { senderName } from '../sources/source-texts.ts';
import { type Options, SelectField } from '../ui/fields.tsx';
import { Notice } from '../ui/parts.tsx';
import { keyPlaceOf } from './conditions.ts';
import { type DraftProps, Member } from './draft-fields.tsx';
import { listIn, numberIn, oneOrListIn, textOf, valueAt, withValue } from './draft.ts';

const API_KEY = 'api-key';
const OTHERS: Options = [
  ['hmac', 'Not listed: it signs with an HMAC'],
  ['token', 'Not listed: it sends a token'],
  ['basic', 'Not listed: it sends a user and a password'],
  [API_KEY, 'Not listed: it sends an API key of this service'],
  ['none', 'Not listed: accept everybody'],
];
const VERIFY: Readonly<Record<string, unknown>> = {
  hmac: { scheme: 'hmac', encoding: 'hex' },
  token: { scheme: 'token', in: 'query:token' },
  none: 'none',
  [API_KEY]: undefined,
};
const plain = (...values: string[]): Options => values.map((value) => [value, value]);

export const schemeOf = (entry: EntryDefinition): string =>
  entry['verify'] === 'none' ? 'none' : textOf(valueAt(entry, 'verify.scheme')) || API_KEY;

export const needsSecret = (entry: EntryDefinition): boolean => !['none', API_KEY].includes(schemeOf(entry));

export const withScheme = (entry: EntryDefinition, scheme: string): EntryDefinition =>
  withValue(
    scheme === API_KEY ? entry : withValue(entry, 'clients', undefined),
    'verify',
    Object.hasOwn(VERIFY, scheme) ? VERIFY[scheme] : { scheme },
  );

/** People also write `30` and `30 days`. */
const daysIn = (text: string): string => text.trim().replace(/^(\d+) *(?:d|days?)?$/i, '$1d');

type Props = DraftProps & { readonly senders: readonly string[] };

export function SenderFields({ senders, ...draft }: Props) {
  const { entry, onChange } = draft;
  const scheme = schemeOf(entry);
  const known: Options = [...senders.map((name) => [name, senderName(name)] as const), ...OTHERS];
  const choice = (label: string, path: string, options: Options) => (
    <SelectField
      label={label}
      options={options}
      value={textOf(valueAt(entry, path)) || (options[0]?.[0] ?? '')}
      onChange={(value) => onChange(withValue(entry, path, value))}
    />
  );
  return (
    <>
      <SelectField
        label="Sender"
        options={known.some(([name]) => name === scheme) ? known : [...known, ...plain(scheme)]}
        value={scheme}
        onChange={(chosen) => onChange(withScheme(entry, chosen))}
      />
      {scheme === 'hmac' && (
        <div class="halves">
          <Member
            {...draft}
            path="verify.header"
            label="Header with the signature"
            placeholder="x-signature"
            required={valueAt(entry, 'verify.in') === undefined}
          />
          <Member {...draft} path="verify.prefix" label="Text before the signature" hint="If any, such as sha256=" />
          {choice('Hash', 'verify.algorithm', plain('sha256', 'sha1', 'sha512'))}
          {choice('Encoding', 'verify.encoding', plain('hex', 'base64'))}
        </div>
      )}
      {scheme === 'token' && (
        <Member
          {...draft}
          path="verify.in"
          label="Location of the token"
          hint="Such as query:token or header:x-token"
        />
      )}
      {scheme === API_KEY && (
        <Member
          {...draft}
          path="clients"
          read={listIn}
          label="Accept only these clients"
          hint="The names of their API keys, such as acme, bolt. If empty, every client that may save is accepted."
        />
      )}
      {scheme === 'none' && entry['allow'] === undefined && (
        <Notice tone="warn">Everybody who knows the URL can then post events.</Notice>
      )}
    </>
  );
}

function RateLimitFields({ entry, onChange }: DraftProps) {
  const change = (next: EntryDefinition): void =>
    onChange(textOf(next['rateLimit']) === '{}' ? withValue(next, 'rateLimit', undefined) : next);
  const draft = { entry, onChange: change, read: numberIn };
  return (
    <div class="halves">
      <Member
        {...draft}
        path="rateLimit.perSecond"
        label="Most webhooks a second"
        hint="At each instance. Further ones get 429 or 503, and are not saved. If empty, there is no limit."
      />
      <Member {...draft} path="rateLimit.burst" label="Most webhooks at once" hint="If empty, ten times as many." />
    </div>
  );
}

export const SourceFields = ({ senders, ...draft }: Props) => (
  <>
    <SenderFields {...draft} senders={senders} />
    <Member
      {...draft}
      path="allow"
      read={(text) => listIn(text.replaceAll(/[\s"[\]]+/g, ','))}
      label="Accept only these IP addresses"
      hint="Those that the sender publishes, such as 192.0.2.0/24, 2001:db8::/32. If empty, every address is accepted."
    />
    <Member
      {...draft}
      path="dedupKey"
      read={(text) => oneOrListIn(listIn(text).map(keyPlaceOf).join())}
      label="Recognise duplicates by"
      hint="Such as body:/id or header:x-request-id. If empty, the id of a listed sender decides, or else the content."
    />
    <Member
      {...draft}
      path="expectEvery"
      label="Warn me after a silence of"
      hint="Such as 1h or 2d. If no webhook arrives for this long, you get a notice."
    />
    <Member
      {...draft}
      path="forgetAfter"
      read={daysIn}
      label="Erase events after"
      hint="Such as 90d, at least 7d. Older events are erased for good, and a later duplicate is a new event. Erasing begins a day after you save. If empty, this source erases nothing."
    />
    <RateLimitFields {...draft} />
  </>
);
