// The configuration of one source or subscription on its page: where it comes from, its secrets, and its buttons.
import type { ComponentChildren } from 'preact';
import type { SetupEntry, SetupKind, SetupList } from '../../../client/index.ts';
import { sentence } from '../format.ts';
import { go, pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { sourceRows } from '../sources/source-rows.ts';
import { announce, good } from '../ui/actions.tsx';
import { Icon } from '../ui/icon.tsx';
import { Card, Notice } from '../ui/parts.tsx';
import { Ago } from '../ui/time.tsx';
import type { Apply } from './apply.ts';
import { differences } from './draft.ts';
import { needsSecret } from './modes.ts';
import { unlessChanged } from './push-address.ts';
import { Secrets } from './secrets.tsx';
import { Failure, useChange } from './use-change.tsx';
import { formPath } from './use-setup.tsx';
import { VerificationTokens } from './verification-tokens.tsx';

const DELETED = {
  sources: 'Its secret is deleted with it.',
  subscriptions: 'Its secrets are deleted with it. The events stay saved.',
};

export type Rows = readonly (readonly [name: string, value: ComponentChildren])[];

type Props = {
  readonly kind: SetupKind;
  readonly name: string;
  /** Null or undefined while it is not known. */
  readonly list: SetupList | null | undefined;
  /** Those of a subscription, from its state. */
  readonly rows?: Rows | undefined;
};

const entriesOf = ({ kind, name, list }: Props): SetupEntry[] => list?.[kind].filter((one) => one.name === name) ?? [];

/** The state of a subscription lacks its rules while it is not in use, so its fields are only listed. */
function rowsOf(used: SetupEntry | undefined): Rows {
  if (used?.kind === 'sources') return sourceRows(used.entry);
  return differences(undefined, used?.entry).map(({ path, after }) => [path, after]);
}

export function EntryCard(props: Props) {
  const { client } = useSession();
  const change = useChange();
  const { kind, name, list, rows } = props;
  const [used, hidden] = entriesOf(props);
  if (used === undefined && rows === undefined) return null;
  const stored = list?.available && used?.origin === 'stored' ? used : undefined;
  const deleting = (entry: SetupEntry, text: string) => (
    <button class="button" onClick={() => change.run((apply) => remove(apply, entry))}>
      <Icon name="trash" />
      {text}…
    </button>
  );
  async function remove(apply: Apply, entry: SetupEntry): Promise<void> {
    const text = entry === used ? DELETED[kind] : 'The configuration in the file stays in use.';
    const question = { title: `Delete ${name}?`, verb: 'Delete', text };
    // The question shows how many events are not delivered.
    const confirmed = { ...unlessChanged(entry.etag), acceptLoss: true };
    await apply((call) => client.setup.delete(kind, name, { ...call, ...confirmed }), question);
    announce(good(`Deleted ${name}.`));
    if (entry === used) go(pathTo(kind), 'replace');
  }
  const hasSecrets = stored && (kind === 'sources' ? needsSecret(stored.entry) : stored.entry['push'] !== undefined);
  const all: Rows = [
    ...(rows ?? rowsOf(used)),
    ...(hasSecrets ? [['Secret', <Secrets key="secrets" stored={stored} />] as const] : []),
    ...(used?.verificationTokens ? [['Handshake', <VerificationTokens key="tokens" source={used} />] as const] : []),
  ];
  const actions = stored && (
    <>
      <a class="button" href={pathTo('setup', null, { kind, name })}>
        History
      </a>
      <a class="button" href={formPath(kind, name)}>
        <Icon name="edit" />
        Change
      </a>
      {deleting(stored, 'Delete')}
    </>
  );
  return (
    <Card title="Configuration" note={noteOf(used, list)} actions={actions}>
      <Failure error={change.error} />
      {hidden?.problem && (
        <Notice tone="warn">
          <div class="stack tight">
            <p>{sentence(hidden.problem.detail)}</p>
            <div class="row">{deleting(hidden, 'Delete the unused configuration')}</div>
          </div>
        </Notice>
      )}
      <dl class="meanings setup">
        {all.map(([title, value]) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      {change.dialog}
    </Card>
  );
}

function noteOf(entry: SetupEntry | undefined, list: Props['list']): ComponentChildren {
  if (list === null) return 'changing it needs an API key with the scope setup';
  if (entry?.origin === 'file') return `read-only: it comes from the ${entry.kind} file`;
  if (list?.unavailable) return `read-only: ${list.unavailable.detail}`;
  if (!entry?.changedAt) return null;
  return [
    'changed ',
    <Ago key="at" at={entry.changedAt} />,
    entry.changedBy !== 'anonymous' && ` by ${entry.changedBy}`,
  ];
}

/** Why a stored entry does not work. */
export function EntryProblem(props: Props) {
  const problem = entriesOf(props)[0]?.problem;
  return problem ? <Notice tone="bad">{sentence(problem.detail)}</Notice> : null;
}
