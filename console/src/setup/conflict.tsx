// Says who has changed an entry since a form began, and offers the way on.
import type { SetupEntry, SetupKind } from '../../../client/index.ts';
import { useSession } from '../session.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Notice } from '../ui/parts.tsx';
import { Ago } from '../ui/time.tsx';
import { useData } from '../use-data.ts';
import { authorText, Differences } from './history.tsx';
import { entryIn } from './use-setup.tsx';

type Named = { readonly kind: SetupKind; readonly name: string };

/** The list of the page can be older than the conflict. Null if there is none with this name. */
function usePresent({ kind, name }: Named) {
  const { setup } = useSession().client;
  return useData(name, async (signal) => entryIn(await setup.list({ signal }), kind, name) ?? null, null);
}

const Author = ({ changedBy, changedAt }: SetupEntry) => (
  <>
    {authorText(changedBy ?? '')} saved it {changedAt && <Ago at={changedAt} />}.
  </>
);

/** For a new entry. `href` leads to the one that has its name. */
export function NameTaken({ href, ...named }: Named & { readonly href: string }) {
  const theirs = usePresent(named).value;
  return (
    <Notice tone="bad">
      <strong>This name is taken.</strong> {theirs && <Author {...theirs} />} If that is the one you mean,{' '}
      <a href={href}>go on with {named.name}</a>. A second one needs another name.
    </Notice>
  );
}

type Props = {
  readonly mine: SetupEntry;
  /** The text of the button that goes on from their version. */
  readonly verb: string;
  readonly onTheirs: (theirs: SetupEntry) => void;
  /** Without it, a deleted entry cannot be created again. */
  readonly onDeleted?: () => void;
};

const button = (text: string, onClick: () => void) => (
  <div class="row">
    <button type="button" class="button" onClick={onClick}>
      {text}
    </button>
  </div>
);

export function Conflict({ mine, verb, onTheirs, onDeleted }: Props) {
  return (
    <Loaded data={usePresent(mine)}>
      {(theirs) => (
        <Notice tone="bad">
          <div class="stack tight">
            <strong>Somebody has {theirs ? 'changed' : 'deleted'} it meanwhile. Your change was not saved.</strong>
            {theirs && (
              <>
                <p>
                  <Author {...theirs} />
                </p>
                <Differences before={mine.entry} after={theirs.entry} />
                {button(verb, () => onTheirs(theirs))}
              </>
            )}
            {!theirs && onDeleted && button('Go on as a new one', onDeleted)}
          </div>
        </Notice>
      )}
    </Loaded>
  );
}
