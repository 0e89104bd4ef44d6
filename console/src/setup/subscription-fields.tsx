// The common fields of a subscription.
import { useId, useState } from 'preact/hooks';
import type { SetupEntry } from '../../../client/index.ts';
import { useSession } from '../session.ts';
import { namesOf, splitName, useClients } from '../sources/use-clients.ts';
import { SLOW_MS } from '../use-data.ts';
import { Checkbox, type Options, SelectField, Tiles } from '../ui/fields.tsx';
import { Notice } from '../ui/parts.tsx';
import { BodyFields } from './body-fields.tsx';
import { fieldPathOf } from './conditions.ts';
import { type DraftProps, EntryField } from './draft-fields.tsx';
import { listIn, numberIn, oneOrListIn, textOf, timeIn, valueAt, withValue } from './draft.ts';
import { Conditions, type Trial, useFieldPaths } from './filter-builder.tsx';
import { LABELS } from './labels.ts';
import {
  formatOf,
  isByArrival,
  outdatedOf,
  OWN_BODY,
  PULL,
  wayOf,
  withArrival,
  withOutdated,
  withWay,
} from './modes.ts';
import { NEW_URL_HINT, withProtocol } from './push-address.ts';
import { DefaultFields, RequestFields } from './request-fields.tsx';
import { SpacesField, takesSpace } from './spaces-field.tsx';

const RESIGNED = 'Re-signed with the secret of the source. A handler that has the same secret works unchanged.';

/** `sender` is like `Stripe`, or `the sender`. `original` says how such a push is signed. */
export const waysFor = (sender: string, original = RESIGNED): Options => [
  ['original', sender === 'the sender' ? 'Pushed as they came' : `Pushed as ${sender} sent them`, original],
  ['item', 'Pushed as JSON', 'One form for all sources, signed by this service with a new secret.'],
  [PULL, 'Pulled by my workers', 'Your program asks for events, and needs no URL.'],
];

const URL_HINT = 'Its path and query can have placeholders, such as {id} or {body:/order}.';

export const BODY_TILE = [OWN_BODY, 'Pushed with my own body', 'A chat message, or what another API expects.'] as const;

const SECONDS = { s: 1, m: 60 };

/** People also write `15s` and `1 minute`. */
const secondsIn = (text: string): number | string =>
  numberIn(
    timeIn(text).replace(/^(\d+)([sm])$/, (_, count: string, unit: 's' | 'm') => `${Number(count) * SECONDS[unit]}`),
  );

type Props = DraftProps & {
  /** Null for a new one. */
  readonly stored: SetupEntry | null;
  readonly trial: Trial | null;
  readonly sourceNames: readonly string[];
  readonly isSecretAddress: boolean;
  readonly onSecretAddress: (isSecret: boolean) => void;
};

export function SubscriptionFields({ stored, trial, sourceNames, isSecretAddress, onSecretAddress, ...draft }: Props) {
  const { entry, onChange } = draft;
  const fieldPaths = useId();
  const suggested = useFieldPaths(entry);
  const way = wayOf(entry);
  const ways = waysFor('the sender').toSpliced(-1, 0, BODY_TILE);
  // What it began with stays on offer. Notices can also return from a body to the format of their chat.
  const [first] = useState(entry);
  const chats = entry['space'] === '_service' ? [...new Set([first, entry].map(formatOf))] : [];
  const others = chats.filter((chat) => !ways.some(([one]) => one === chat));
  const secretOrigin = stored?.secrets?.urlOrigin ?? null;
  return (
    <>
      <SpacesField {...draft} isNew={stored === null} />
      <Sources {...draft} names={sourceNames} />
      <Conditions {...draft} fieldPaths={fieldPaths} trial={trial} />
      <datalist id={fieldPaths}>
        {suggested.map((fieldPath) => (
          <option key={fieldPath} value={fieldPath} />
        ))}
      </datalist>
      <Tiles
        label={LABELS['push.as']}
        options={[...ways, ...others.map((chat) => [chat, `Pushed as ${chat}`] as const)]}
        value={way}
        onChange={(to) => onChange(withWay(entry, to))}
      />
      {way !== PULL && (
        <div class="stack tight">
          <EntryField
            {...draft}
            path="push.url"
            read={withProtocol}
            inputMode="url"
            required={secretOrigin === null}
            placeholder={secretOrigin === null ? 'https://shop.example/webhooks' : `${secretOrigin}/…`}
            hint={`${secretOrigin === null ? '' : 'It is stored as a secret. Leave this empty to keep it. '}${URL_HINT} ${stored === null ? '' : NEW_URL_HINT}`}
          />
          <Checkbox
            label="The URL has a secret in it: encrypt it, and never show it again"
            value={isSecretAddress}
            onChange={onSecretAddress}
          />
        </div>
      )}
      {way === OWN_BODY && <BodyFields {...draft} fieldPaths={suggested} />}
      {way !== PULL && <RequestFields {...draft} />}
      {way !== PULL && <DefaultFields {...draft} />}
      {stored === null && <Start {...draft} />}
      <Order key={isByArrival(entry)} {...draft} fieldPaths={fieldPaths} />
      <EntryField
        {...draft}
        path="delay"
        read={timeIn}
        placeholder="none"
        hint={
          valueAt(entry, 'outdated.then') === 'skip'
            ? 'A time such as 30s or 5m. Of the versions of an object that arrive within it, only the newest is delivered.'
            : 'A time such as 30s or 5m. No event is delivered sooner after it was saved.'
        }
      />
      {(entry['delay'] !== undefined || [first, entry].some(isByArrival)) &&
        (valueAt(entry, 'outdated.version') === undefined || isByArrival(entry)) && (
          <Checkbox
            label="The events have no version: deliver only the last one that arrives in a burst"
            value={isByArrival(entry)}
            onChange={(is) => onChange(withArrival(entry, is))}
          />
        )}
      <details>
        <summary>Retries and limits</summary>
        <div class="halves">
          <EntryField
            {...draft}
            path="retryAfter"
            read={(text) => listIn(text).map(timeIn)}
            placeholder="5s, 5m, 30m, 2h, 5h, 10h"
            hint="The last one repeats."
          />
          <EntryField
            {...draft}
            path="parkAfter"
            read={(text) => numberIn(timeIn(text))}
            placeholder="8d"
            hint="A time, or a number of attempts."
          />
          {way !== PULL && (
            <>
              <EntryField {...draft} path="push.concurrency" read={numberIn} placeholder="10" />
              <EntryField {...draft} path="push.timeoutSeconds" read={secondsIn} placeholder="15" />
              <EntryField {...draft} path="push.perSecond" read={numberIn} placeholder="no limit" />
              <EntryField {...draft} path="push.perMinute" read={numberIn} placeholder="no limit" />
            </>
          )}
        </div>
      </details>
    </>
  );
}

function Sources({ entry, onChange, names }: DraftProps & { readonly names: readonly string[] }) {
  const chosen = listIn(textOf(entry['sources']));
  // One that no longer exists must stay in the list when it is unticked.
  const [first] = useState(chosen);
  const clients = useClients(SLOW_MS).value;
  const { access } = useSession();
  const clientNames = namesOf(clients).flatMap((listed) => {
    const { source, space = access.space ?? undefined } = splitName(listed);
    return takesSpace(entry, space) ? source : [];
  });
  function choose(name: string, isChosen: boolean): void {
    const next = isChosen ? [...chosen, name] : chosen.filter((one) => one !== name);
    onChange(withValue(entry, 'sources', next.length === 0 ? undefined : next));
  }
  return (
    <fieldset class="stack tight">
      <legend>{LABELS.sources}</legend>
      <div class="checks">
        {[...new Set([...names, ...clientNames, ...first])].map((name) => (
          <Checkbox key={name} label={name} value={chosen.includes(name)} onChange={(is) => choose(name, is)} />
        ))}
      </div>
      {chosen.length === 0 && (
        <p class="hint">None is chosen, so it takes the events of all sources and API clients.</p>
      )}
    </fieldset>
  );
}

function Start({ entry, onChange }: DraftProps) {
  const from = textOf(entry['from']) || 'now';
  const [first] = useState(from);
  const usual: Options = [
    ['now', 'the next event'],
    ['beginning', 'the first event that was ever saved'],
  ];
  return (
    <SelectField
      label={LABELS.from}
      options={usual.some(([one]) => one === first) ? usual : [...usual, [first, first]]}
      value={from}
      onChange={(value) => onChange(withValue(entry, 'from', value))}
    />
  );
}

const OUTDATED: Options = [
  ['', 'Deliver it like any other'],
  ['mark', 'Deliver it, marked as outdated'],
  ['skip', 'Skip it'],
];

function Order({ fieldPaths, ...draft }: DraftProps & { readonly fieldPaths: string }) {
  const { entry, onChange } = draft;
  const then = outdatedOf(entry);
  return (
    <>
      <EntryField
        {...draft}
        path="orderKey"
        read={(text) => (text.trim() === 'source' ? 'source' : fieldPathOf(text))}
        list={fieldPaths}
        hint="The order key: a field such as /data/object/id, or the word source. Events with the same value there come one after the other. If empty, none waits for another."
      />
      {(entry['orderKey'] !== undefined || then !== '') && (
        <div class="halves">
          <SelectField
            label={LABELS.outdated}
            options={OUTDATED}
            value={then}
            onChange={(to) => onChange(withOutdated(entry, to))}
          />
          {then !== '' && !isByArrival(entry) && (
            <EntryField
              {...draft}
              path="outdated.version"
              read={(text) => oneOrListIn(listIn(text).map(fieldPathOf).join())}
              list={fieldPaths}
              required={valueAt(entry, 'outdated.steps') === undefined}
              hint="A whole number or a time, such as /created for Stripe."
            />
          )}
        </div>
      )}
      {then === 'skip' && (
        <Notice tone="warn">
          Skip only if your handler just copies the state of objects. An overtaken event can still be a fact: a skipped{' '}
          <code>invoice.paid</code> would never be booked. If in doubt, mark it.
        </Notice>
      )}
    </>
  );
}
