// Builds a filter, and shows which recent events it would take, and what a push would send for them.
import { useEffect, useId, useState } from 'preact/hooks';
import type { BodyPreview, EntryDefinition, EventSummary, FilterCall, FilterMatches } from '../../../client/index.ts';
import { titleOf } from '../events/event-table.tsx';
import { counted, number } from '../format.ts';
import { messageOf, useSession } from '../session.ts';
import { VERBATIM } from '../ui/fields.tsx';
import { Help } from '../ui/help.tsx';
import { Icon } from '../ui/icon.tsx';
import { Badge, Notice } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { useData } from '../use-data.ts';
import { fieldsIn, pairsText } from './body-draft.ts';
import { needsValue, fieldPathsIn, type Row, rowsOf, type Test, TESTS, whereOf } from './conditions.ts';
import type { DraftProps } from './draft-fields.tsx';
import { isObject, textOf, withValue } from './draft.ts';
import { errorsOf, inWordsOfForm, LABELS } from './labels.ts';
import { mayHaveSecret, withoutSecret } from './push-address.ts';

/** Each try reads recent events, so it waits for a pause in the typing. */
const TYPING_MS = 300;
const SHOWN_EVENTS = 5;
const SHOWN_BODY_LENGTH = 5_000;

/** The field paths of the newest event of these sources, as suggestions. */
export function useFieldPaths({ sources, space }: EntryDefinition): readonly string[] {
  const { client } = useSession();
  async function load(signal: AbortSignal): Promise<string[]> {
    const call = { sources, ...(space === '_service' && { space }) } as FilterCall;
    const [newest] = (await client.tryFilter({ ...call, limit: 1, signal })).taken;
    const item = newest && (await client.get(newest.id, { signal }));
    return item ? fieldPathsIn(item.content, item.headers) : [];
  }
  return useData(JSON.stringify(sources ?? null), load, null).value ?? [];
}

/** `fieldPaths` is the id of a list of suggestions. */
export function Conditions({
  entry,
  onChange,
  fieldPaths,
  trial,
}: DraftProps & { fieldPaths: string; trial: Trial | null }) {
  const id = useId();
  const [rows, setRows] = useState(() => rowsOf(entry['where']));
  const [first] = useState(entry['where']);
  const { mistakes } = whereOf(rows);
  function replace(next: Row[], focused?: string): void {
    const { where } = whereOf(next, first);
    setRows(next);
    onChange(withValue(entry, 'where', Object.keys(where).length === 0 ? undefined : where));
    if (focused !== undefined) setTimeout(() => document.getElementById(`${id}-${focused}`)?.focus());
  }
  return (
    <fieldset class="stack tight">
      <legend>{LABELS.where}</legend>
      <p class="hint">
        {rows.length === 0
          ? 'Without a condition, it takes every event of its sources.'
          : 'An event must meet all conditions. Of several values with commas between them, one is enough.'}{' '}
        <Help section="docs/subscriptions.md#filters">About filters</Help>
      </p>
      {rows.map((row, index) => {
        const set = (part: Partial<Row>): void => replace(rows.with(index, { ...row, ...part }));
        const label = (what: string): string => `${what} of condition ${index + 1}`;
        return (
          <div class="condition" key={index}>
            <input
              {...VERBATIM}
              id={`${id}-${index}`}
              ref={(field) => field?.setCustomValidity(mistakes[index] ?? '')}
              aria-label={label('Field')}
              placeholder="data.object.status"
              list={fieldPaths}
              value={row.fieldPath}
              onInput={(event) => set({ fieldPath: event.currentTarget.value })}
            />
            <select
              class="field"
              aria-label={label('Test')}
              value={row.test}
              onChange={(event) => set({ test: event.currentTarget.value as Test })}
            >
              {Object.entries(TESTS).map(([test, text]) => (
                <option key={test} value={test}>
                  {text}
                </option>
              ))}
            </select>
            {needsValue(row) && (
              <input
                {...VERBATIM}
                aria-label={label('Value')}
                value={row.text}
                onInput={(event) => set({ text: event.currentTarget.value })}
              />
            )}
            <button
              type="button"
              class="quiet"
              aria-label={`Remove condition ${index + 1}`}
              onClick={() => replace(rows.toSpliced(index, 1), 'add')}
            >
              <Icon name="cross" />
            </button>
          </div>
        );
      })}
      <div class="row">
        <button
          type="button"
          class="button"
          id={`${id}-add`}
          onClick={() => replace([...rows, { fieldPath: '', test: 'is', text: '' }], String(rows.length))}
        >
          <Icon name="plus" />
          Add a condition
        </button>
        {trial?.matches && <span class="hint">{verdictOf(trial.matches)}</span>}
      </div>
    </fieldset>
  );
}

export type Trial = { readonly matches?: FilterMatches; readonly error?: unknown; readonly isIncomplete?: true };

/** Null for a subscription of another space than the page shows. */
export function useTrial(entry: EntryDefinition, isWanted: boolean, secretOrigin: string | null): Trial | null {
  const { client, access } = useSession();
  const { sources, where, orderKey, space, spaces } = entry;
  const isReadable = space === '_service' || spaces !== undefined || (space ?? null) === access.space;
  const { as, method, url, headers, body, type, defaults } = isObject(entry['push'])
    ? entry['push']
    : ({} as EntryDefinition);
  const hasPlaceholders = withoutSecret(textOf(url))?.includes('{') === true;
  // The host tells which chat it is. A stored secret URL can have a placeholder for any default.
  const shown =
    hasPlaceholders && !mayHaveSecret(textOf(url))
      ? textOf(url)
      : (withoutSecret(textOf(url)) ?? secretOrigin ?? undefined);
  const used = fieldsIn([url, headers, body]);
  const known = isObject(defaults) ? Object.entries(defaults).filter(([name]) => used.includes(name)) : [];
  const tried = { url: shown, headers, body, type, ...(known.length > 0 && { defaults: Object.fromEntries(known) }) };
  const isTried = body !== undefined || headers !== undefined || hasPlaceholders;
  const push = isTried ? { ...(body !== undefined && { as }), method, ...tried } : undefined;
  const typed = JSON.stringify({ ...(space === '_service' && { space }), spaces, sources, where, orderKey, push });
  const [result, setResult] = useState<Trial & { readonly typed?: string }>({});
  useEffect(() => {
    if (!isReadable || !isWanted) return;
    const stop = new AbortController();
    const timer = setTimeout(() => {
      client.tryFilter({ ...(JSON.parse(typed) as FilterCall), limit: SHOWN_EVENTS, signal: stop.signal }).then(
        (matches) => setResult({ typed, matches }),
        (error: unknown) => stop.signal.aborted || setResult({ typed, error }),
      );
    }, TYPING_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  }, [typed, isReadable]);
  if (!isReadable) return null;
  return result.typed === typed ? result : {};
}

export function FilterPreview({ trial }: { readonly trial: Trial | null }) {
  if (trial === null) return <p class="padded muted">To try the filter, choose the space of this subscription.</p>;
  const { matches, error, isIncomplete } = trial;
  if (isIncomplete) return <p class="padded muted">A field is incomplete, so nothing is tried.</p>;
  if (error !== undefined) return <Notice tone="warn">{errorsOf(error).join(' ') || messageOf(error)}</Notice>;
  return (
    <div class="padded">
      <p role="status">
        <b>{matches === undefined ? 'Looking…' : verdictOf(matches)}</b>
      </p>
      {matches?.warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {inWordsOfForm(warning)}.
        </Notice>
      ))}
      {matches && matches.examined > 0 && (
        <ul class="tried">
          {matches.taken.map((event) =>
            rowOf(
              event,
              true,
              matches.bodies?.find(({ id }) => id === event.id),
            ),
          )}
          {matches.leftOut.map((event) => rowOf(event, false))}
        </ul>
      )}
    </div>
  );
}

const verdictOf = ({ examined, matching }: FilterMatches): string =>
  examined === 0
    ? 'Its sources have no recent events.'
    : `It would take ${number(matching)} of ${counted(examined, 'recent event')}.`;

/** No link, because leaving the page would lose the draft. */
const rowOf = (event: EventSummary, isTaken: boolean, sent?: BodyPreview) => (
  <li key={event.id}>
    {sent?.error ? (
      <Badge tone="bad" icon="cross">
        Parked
      </Badge>
    ) : (
      <Badge tone={isTaken ? 'good' : 'plain'} icon={isTaken ? 'check' : 'minus'}>
        {isTaken ? 'Taken' : 'Left out'}
      </Badge>
    )}
    <div>
      <p>
        <b>{titleOf(event)}</b>{' '}
        <span class="muted">
          {event.space && `${event.space}/`}
          {event.source}, <Clock at={event.createdAt} />
        </span>
      </p>
      <p class="muted small">{event.preview}</p>
      {sent && <pre class="sent">{sent.error ?? sentText(sent)}</pre>}
    </div>
  </li>
);

const sentText = ({ path, headers, body }: BodyPreview): string =>
  [path, pairsText(headers), shownBody(body ?? '')].filter(Boolean).join('\n');

const shownBody = (body: string): string =>
  body.length > SHOWN_BODY_LENGTH ? `${body.slice(0, SHOWN_BODY_LENGTH)}…` : body;
