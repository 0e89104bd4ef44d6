// Chooses the sender, and asks where an unlisted one has the id of an event.
import { useState } from 'preact/hooks';
import type { EntryDefinition, SetupEntry, SetupList } from '../../../client/index.ts';
import { go, pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { duplicatesText } from '../sources/source-rows.ts';
import { senderName } from '../sources/source-texts.ts';
import { Checkbox, Tiles } from '../ui/fields.tsx';
import type { Apply } from './apply.ts';
import { Conflict, NameTaken } from './conflict.tsx';
import { NameField } from './draft-fields.tsx';
import { differences, freeName, withValue } from './draft.ts';
import { schemeOf, withScheme } from './modes.ts';
import { unlessChanged } from './push-address.ts';
import { Cancel } from './secrets.tsx';
import { GUIDES } from './sender-guides.ts';
import { DedupKeyField, SenderFields } from './source-fields.tsx';
import { ChangeForm, isConflict, useChange } from './use-change.tsx';
import { connectPath } from './use-setup.tsx';

const OTHER = 'other';

/** `unfinished` are the sources without a secret. */
export function NewSender({
  list,
  unfinished,
}: {
  readonly list: SetupList;
  readonly unfinished: readonly SetupEntry[];
}) {
  const { client } = useSession();
  const change = useChange();
  const [tile, setTile] = useState('stripe');
  const [other, setOther] = useState<EntryDefinition>({ verify: { scheme: 'standard-webhooks' } });
  const [hasNoId, setHasNoId] = useState(false);
  const [typed, setTyped] = useState<string | null>(null);
  const chosen = tile === OTHER ? other : withScheme({}, tile);
  const isListed = list.senders.includes(schemeOf(chosen));
  const entry = isListed || hasNoId ? withValue(chosen, 'dedupKey', undefined) : chosen;
  // After Back, the same choice goes on with the source that it has made.
  const begun = unfinished.filter((one) => differences(one.entry, entry).length === 0);
  const name = typed ?? begun[0]?.name ?? freeName(isListed ? schemeOf(entry) : 'webhooks', list.sources);
  function rename(to: string): void {
    setTyped(to);
    change.forgetError();
  }
  async function create(apply: Apply): Promise<void> {
    const put: Parameters<Apply>[0] = (call) => {
      // If the response is lost, the next free name would make a second source.
      if (!call.dryRun) setTyped(name);
      return client.setup.put('sources', name, entry, { ...call, ifNew: true });
    };
    if (!begun.some((one) => one.name === name)) await apply(put);
    go(connectPath(name));
  }
  return (
    <ChangeForm
      change={change}
      task={create}
      verb="Continue"
      failure={isConflict(change.error) && <NameTaken kind="sources" name={name} href={connectPath(name)} />}
    >
      <Tiles
        label="Who sends the webhooks?"
        options={[...Object.keys(GUIDES).map((one) => [one, senderName(one)] as const), [OTHER, 'Another one']]}
        value={tile}
        onChange={setTile}
      />
      {tile === OTHER && <SenderFields entry={other} onChange={setOther} senders={list.senders} />}
      {!isListed && (
        <div class="stack tight">
          {!hasNoId && <DedupKeyField entry={other} onChange={setOther} isRequired />}
          <Checkbox label="Its events have no id: compare their contents" value={hasNoId} onChange={setHasNoId} />
          {hasNoId && (
            <p class="hint">
              Of two events with equal contents, only the first is saved. A retry with another timestamp is saved again.
            </p>
          )}
        </div>
      )}
      <NameField value={name} onChange={rename} hint="It is a part of the URL, and cannot be changed later." />
    </ChangeForm>
  );
}

type Props = { readonly list: SetupList; readonly source: SetupEntry; readonly sender: string | null };

/** `sender` is null without a preset. */
export function ChosenSender({ list, source, sender }: Props) {
  const [edited, setEdited] = useState<SetupEntry | null>(null);
  if (edited !== null) return <SenderForm key={edited.etag} list={list} source={edited} onEdit={setEdited} />;
  return (
    <div class="row">
      <p class="wraps">
        {sender ?? 'It'} posts to the source <a href={pathTo('sources', source.name)}>{source.name}</a>.
        {sender === null && ` Duplicates: ${duplicatesText(source.entry)}`}
      </p>
      {sender === null && (
        <button class="button" onClick={() => setEdited(source)}>
          Change it
        </button>
      )}
    </div>
  );
}

function SenderForm({
  list,
  source,
  onEdit,
}: Omit<Props, 'sender'> & { readonly onEdit: (one: SetupEntry | null) => void }) {
  const { setup } = useSession().client;
  const change = useChange();
  const [entry, setEntry] = useState(source.entry);
  async function save(apply: Apply): Promise<void> {
    await apply((call) => setup.put('sources', source.name, entry, { ...call, ...unlessChanged(source.etag) }));
    onEdit(null);
  }
  return (
    <ChangeForm
      change={change}
      task={save}
      verb="Save"
      others={<Cancel onClick={() => onEdit(null)} />}
      failure={
        isConflict(change.error) && <Conflict mine={source} verb="Begin again from their version" onTheirs={onEdit} />
      }
    >
      <SenderFields entry={entry} onChange={setEntry} senders={list.senders} />
      <DedupKeyField entry={entry} onChange={setEntry} />
    </ChangeForm>
  );
}
