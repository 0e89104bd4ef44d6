// Creates or changes an entry: a form for its common fields, and its JSON for all.
import { useEffect, useState } from 'preact/hooks';
import type { EntryDefinition, SetupEntry, SetupKind, SetupList } from '../../../client/index.ts';
import { go, pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { announce, Choice, good } from '../ui/actions.tsx';
import { Field, VERBATIM } from '../ui/fields.tsx';
import { Card, Empty, Heading } from '../ui/parts.tsx';
import type { Apply } from './apply.ts';
import { withUsedDefaults } from './body-draft.ts';
import { Conflict, NameTaken } from './conflict.tsx';
import { type DraftProps, NameField } from './draft-fields.tsx';
import { formatted, isObject, parsed, textOf, valueAt } from './draft.ts';
import { FilterPreview, useTrial } from './filter-builder.tsx';
import { mayHaveSecret, saveSubscription, unlessChanged } from './push-address.ts';
import { SourceFields } from './source-fields.tsx';
import { takesSpace } from './spaces-field.tsx';
import { SubscriptionFields } from './subscription-fields.tsx';
import { ChangeForm, Failure, isConflict, useChange } from './use-change.tsx';
import { entryIn, WithSetup } from './use-setup.tsx';

const NOUNS = { sources: 'source', subscriptions: 'subscription' };
const VIEWS = [
  ['form', 'Form'],
  ['json', 'JSON'],
] as const;

export function EntryFormView({ kind, query }: { readonly kind: SetupKind; readonly query: URLSearchParams }) {
  const [name, source] = [query.get('name'), query.get('source')];
  const { space } = useSession().access;
  const fields =
    kind === 'sources'
      ? { verify: { scheme: 'stripe' } }
      : { ...(source !== null && { sources: [source] }), push: { as: source === null ? 'item' : 'original' } };
  const fresh = { ...(space !== null && { space }), ...fields };
  return (
    <>
      <Heading
        title={name === null ? `New ${NOUNS[kind]}${space === null ? '' : ` in ${space}`}` : `Change ${name}`}
        help={kind === 'sources' ? 'docs/reference/fields.md#source' : 'docs/reference/fields.md#subscription'}
        parent={[name ?? (kind === 'sources' ? 'Sources' : 'Subscriptions'), pathTo(kind, name)]}
      />
      <WithSetup>{(list) => <EntryForm {...{ kind, name, list, fresh }} />}</WithSetup>
    </>
  );
}

type Props = {
  readonly kind: SetupKind;
  readonly name: string | null;
  readonly list: SetupList;
  /** What a new entry begins with. */
  readonly fresh: EntryDefinition;
};

/** Those whose text can be unreadable, and is then not in the entry. */
const checkedFields = () => [...document.querySelectorAll<HTMLInputElement>('.condition input, textarea')];

function EntryForm(props: Props) {
  const { kind, name, list } = props;
  // As it was when the form opened. The list goes on loading.
  const [first, setFirst] = useState(() => (name === null ? null : (entryIn(list, kind, name) ?? null)));
  if (name !== null && first?.origin !== 'stored') return <NotStored isOfFile={first !== null} />;
  return <Form key={first?.etag} {...props} first={first} onTheirs={setFirst} />;
}

type FormProps = Props & { readonly first: SetupEntry | null; readonly onTheirs: (theirs: SetupEntry) => void };

function Form({ kind, name: given, list, fresh, first, onTheirs }: FormProps) {
  const { client } = useSession();
  const change = useChange();
  const [stored, setStored] = useState(first);
  const [name, setName] = useState(given ?? '');
  const [entry, setEntry] = useState(stored?.entry ?? fresh);
  const [view, setView] = useState<'form' | 'json'>('form');
  const [isSecretAddress, setSecretAddress] = useState(Boolean(stored?.secrets?.urlOrigin));
  const [isIncomplete, setIncomplete] = useState(false);
  const check = (): void => setIncomplete(checkedFields().some(({ validity }) => validity.customError));
  useEffect(check);
  const tried = useTrial(entry, kind === 'subscriptions', stored?.secrets?.urlOrigin ?? null);
  const trial = tried && isIncomplete ? { isIncomplete } : tried;
  const result = view === 'form' ? withUsedDefaults(entry) : entry;

  const address = textOf(valueAt(entry, 'push.url'));
  const hidesAddress =
    isSecretAddress || (mayHaveSecret(address) && address !== valueAt(stored?.entry ?? {}, 'push.url'));
  async function save(apply: Apply): Promise<void> {
    const etag = stored?.etag ?? null;
    const secretAddress = hidesAddress && address !== '' ? address : null;
    if (kind === 'subscriptions')
      await saveSubscription(client, apply, { name, entry: result, stored, secretAddress }, setStored);
    else await apply((call) => client.setup.put(kind, name, entry, { ...call, ...unlessChanged(etag) }));
    announce(good(`Saved ${name}.`));
    go(pathTo(kind, name));
  }
  function rename(to: string): void {
    setName(to);
    change.forgetError();
  }
  function show(wanted: typeof view): void {
    // What cannot be read would be lost.
    if (!checkedFields().every((field) => field.reportValidity())) return;
    setEntry(result);
    setView(wanted);
  }
  function asNew(): void {
    setStored(null);
    change.forgetError();
  }
  function failure() {
    if (!isConflict(change.error)) return <Failure error={change.error} isJson={view === 'json'} />;
    if (stored === null) return <NameTaken kind={kind} name={name} href={pathTo(kind, name)} />;
    return <Conflict mine={stored} verb="Begin again from their version" onTheirs={onTheirs} onDeleted={asNew} />;
  }
  const draft = { entry, onChange: setEntry };
  const form = (
    <Card title="Configuration" actions={<Choice label="View" options={VIEWS} value={view} onChange={show} />}>
      <div class="padded" onInput={check}>
        <ChangeForm
          change={change}
          task={save}
          verb={stored === null ? `Create the ${NOUNS[kind]}` : 'Save'}
          failure={failure()}
          others={
            <a class="button" href={pathTo(kind, given)}>
              Cancel
            </a>
          }
        >
          {stored === null && <NameField value={name} onChange={rename} hint="It cannot be changed later." />}
          {view === 'json' && <JsonField {...draft} kind={kind} />}
          {view === 'form' && kind === 'sources' && <SourceFields {...draft} senders={list.senders} />}
          {view === 'form' && kind === 'subscriptions' && (
            <SubscriptionFields
              {...draft}
              stored={stored}
              trial={trial}
              sourceNames={list.sources.filter((one) => takesSpace(entry, one.entry['space'])).map((one) => one.name)}
              isSecretAddress={hidesAddress}
              onSecretAddress={setSecretAddress}
            />
          )}
        </ChangeForm>
      </div>
    </Card>
  );
  if (kind === 'sources') return <div class="narrow">{form}</div>;
  return (
    <div class="columns with-preview">
      {form}
      <Card title="Recent events" note="nothing is sent">
        <FilterPreview trial={trial} />
      </Card>
    </div>
  );
}

const NotStored = ({ isOfFile }: { readonly isOfFile: boolean }) => (
  <div class="card">
    <Empty
      icon="search"
      title={isOfFile ? 'This configuration is read-only' : 'No source or subscription has this name'}
    >
      <p>{isOfFile ? 'It comes from a file of the service. Change it there.' : 'It may have been deleted.'}</p>
    </Empty>
  </div>
);

function JsonField({ entry, onChange, kind }: DraftProps & { readonly kind: SetupKind }) {
  const [text, setText] = useState(() => formatted(entry));
  function type(field: HTMLTextAreaElement): void {
    setText(field.value);
    try {
      const value = parsed(field.value);
      field.setCustomValidity(isObject(value) ? '' : 'This must be an object in { and }.');
      if (isObject(value)) onChange(value);
    } catch (error) {
      field.setCustomValidity((error as SyntaxError).message);
    }
  }
  return (
    <Field
      label="Configuration as JSON"
      hint={`All fields of ${kind}.json, except those that name a file. You enter secrets separately.`}
    >
      {(ids) => (
        <textarea {...VERBATIM} {...ids} rows={14} value={text} onInput={(event) => type(event.currentTarget)} />
      )}
    </Field>
  );
}
