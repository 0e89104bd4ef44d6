// Who changed which entry, and how.
import type { EntryDefinition, SetupChange, SetupHistoryCall } from '../../../client/index.ts';
import { pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty, Heading } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { SLOW_MS, useData } from '../use-data.ts';
import { differences } from './draft.ts';
import { WithSetup } from './use-setup.tsx';

const VERBS: Readonly<Record<string, string>> = {
  secrets: 'changed the secrets of',
  rekeyed: 'changed the encryption key of',
};

export const authorText = (by: string): string => (by === 'anonymous' ? 'A local user' : by);

export function HistoryView({ query }: { readonly query: URLSearchParams }) {
  const filter = Object.fromEntries([...query].filter(([name]) => ['kind', 'name', 'before'].includes(name)));
  return (
    <>
      <Heading title="History" about="Changes that were made in the console or API. Changes of files are not listed." />
      <WithSetup>{() => <HistoryCard filter={filter} />}</WithSetup>
    </>
  );
}

type Props = { readonly filter: Omit<SetupHistoryCall, 'signal'> };

function HistoryCard({ filter }: Props) {
  const { client } = useSession();
  const data = useData(JSON.stringify(filter), (signal) => client.setup.history({ ...filter, signal }), SLOW_MS);
  const { kind, name } = filter;
  return (
    <Card title="Changes" note="newest first">
      <Loaded data={data}>
        {({ changes, next }) => (
          <>
            {changes.length === 0 && <Empty icon="clock" title="No changes are known" />}
            {changes.map((change) => (
              <ChangeRow key={change.id} {...change} />
            ))}
            {next !== null && (
              <p class="card-foot">
                <a href={pathTo('setup', null, { kind, name, before: next })}>Older changes</a>
              </p>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

const ChangeRow = ({ at, by, kind, name, action, before, after }: SetupChange) => (
  <div class="entry">
    <div class="entry-head">
      <p>
        <b>{authorText(by)}</b> {VERBS[action] ?? action} the {kind.slice(0, -1)}{' '}
        <a href={pathTo(kind, name)}>{name}</a>
      </p>
      <span class="muted">
        <Clock at={at} />
      </span>
    </div>
    {!Object.hasOwn(VERBS, action) && <Differences before={before} after={after} />}
  </div>
);

export function Differences({ before, after }: Readonly<Record<'before' | 'after', EntryDefinition | null>>) {
  const all = differences(before ?? undefined, after ?? undefined);
  if (all.length === 0) return null;
  return (
    <div class="command">
      {all.map(({ path, before: old, after: next }) => (
        <pre key={path}>
          {path}: {old !== null && <del>{old}</del>}
          {old !== null && next !== null && ' → '}
          {next !== null && <ins>{next}</ins>}
        </pre>
      ))}
    </div>
  );
}
