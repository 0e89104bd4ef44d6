// Loads the configuration, and says why it cannot be changed from here.
import type { ComponentChildren } from 'preact';
import type { SetupEntry, SetupKind, SetupList } from '../../../client/index.ts';
import { sentence } from '../format.ts';
import { pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { Help } from '../ui/help.tsx';
import { sectionIn } from '../../../src/features/status/manual-links.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Empty, Notice } from '../ui/parts.tsx';
import { type Data, SLOW_MS, useData } from '../use-data.ts';

const CREATE_KEY = './items key create admin \\\n  --scopes setup,items:read,subscriptions:manage';

/** The console cannot know how the service was installed. */
export const OtherKeyCommands = () => (
  <Help section="docs/reference/commands.md#create-an-api-key">Without Docker Compose</Help>
);

/** The guide makes a source in the default space. */
export const connectPath = (source?: string): string => pathTo('connect', source, { space: null });
/** Without a name, the form makes a new entry. */
export const formPath = (kind: SetupKind, name?: string): string => pathTo('setup', kind, { name });
export const HISTORY_PATH = pathTo('setup');
export const NOTICES_PATH = pathTo('setup', 'notices', { space: null });

/** `npm run up` brings a source and a subscription as examples. */
export const isOwn = ({ name }: { readonly name: string }): boolean => name !== 'demo';

/** Null for a key without the scope. */
export function useSetup(): Data<SetupList | null> {
  const { client, access } = useSession();
  // Without keys, the service says itself why it does not work from here.
  const mayAsk = access.may.setup || !access.needsKey;
  return useData('setup', async (signal) => (mayAsk ? await client.setup.list({ signal }) : null), SLOW_MS);
}

/** The one that is in use, if a file hides a stored one. */
export const entryIn = (list: SetupList | null | undefined, kind: SetupKind, name: string): SetupEntry | undefined =>
  list?.[kind].find((one) => one.name === name);

/** Shows its children only if entries can be changed. */
export function WithSetup({ children }: { readonly children: (list: SetupList) => ComponentChildren }) {
  return (
    <Loaded data={useSetup()}>
      {(list) =>
        list?.available ? (
          <>
            {list.problems.map((problem) => (
              <Notice key={problem} tone="bad">
                {sentence(problem)} <Help section={sectionIn(problem) ?? 'docs/setup.md'} />
              </Notice>
            ))}
            {children(list)}
          </>
        ) : (
          <div class="card">
            <Unavailable list={list} />
          </div>
        )
      }
    </Loaded>
  );
}

function Unavailable({ list }: { readonly list: SetupList | null }) {
  if (list !== null) {
    return (
      <Empty icon="alert" title="The configuration cannot be changed from here">
        <p>{sentence(list.unavailable?.detail ?? '')}</p>
        <Help section="docs/setup.md#permissions" />
      </Empty>
    );
  }
  return (
    <Empty icon="alert" title="This API key cannot change the configuration">
      <p>
        That needs an API key with the scope <code>setup</code>, and without a space. An operator creates one with the
        command below. Then sign out, and sign in with it.
      </p>
      <pre class="command">{CREATE_KEY}</pre>
      <OtherKeyCommands />
    </Empty>
  );
}
