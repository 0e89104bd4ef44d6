// Sends the problems of the service to a chat: its address, a test notice, and its answer.
import { useRef, useState } from 'preact/hooks';
import { type ItemsClient, ProblemError, type SetupEntry, type SetupList } from '../../../client/index.ts';
import { pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { Field, SelectField, VERBATIM } from '../ui/fields.tsx';
import { Icon } from '../ui/icon.tsx';
import { Heading } from '../ui/parts.tsx';
import type { Apply } from './apply.ts';
import { CHAT_FORMATS, chatFormatOf, knownChatAt } from './chat-address.ts';
import { freeName, listIn, textOf, withValue } from './draft.ts';
import { formatOf } from './modes.ts';
import { saveSubscription, withProtocol } from './push-address.ts';
import { isAccepted, EndpointAnswer, useAttempt } from './endpoint-answer.tsx';
import { Cancel } from './secrets.tsx';
import { Step } from './step.tsx';
import { ChangeForm, Failure, useChange } from './use-change.tsx';
import { NOTICES_PATH, useSetup, WithSetup } from './use-setup.tsx';

const ENTRY = { space: '_service', sources: ['notices'] };
/** Another instance can need so long to know a new subscription. */
const SPREAD_MS = 3_000;
const RETRY_MS = 250;

const takesNotices = ({ entry }: SetupEntry): boolean =>
  entry['space'] === ENTRY.space && listIn(textOf(entry['sources'] ?? 'notices')).includes('notices');

/** For the overview. */
export function NoticesInvitation() {
  const list = useSetup().value;
  if (!list?.available) return null;
  const isSetUp = list.subscriptions.some((one) => takesNotices(one) && one.problem === null);
  if (isSetUp) return null;
  return (
    <>
      <span class="muted">Nobody is notified of problems.</span>
      <a class="button" href={NOTICES_PATH}>
        Send notices to your chat
      </a>
    </>
  );
}

export const NoticesView = () => (
  <div class="stack narrow centred">
    <Heading
      title="Notices"
      help="docs/monitoring.md#turn-on-notices"
      parent={['Overview', pathTo('overview')]}
      about="Your chat gets a message when a problem begins, a reminder each day, and one when it is over."
    />
    <WithSetup>{(list) => <Steps list={list} />}</WithSetup>
  </div>
);

async function sendTest(client: ItemsClient): Promise<string> {
  for (const endMs = performance.now() + SPREAD_MS; ;) {
    try {
      return (await client.testNotice()).id;
    } catch (error) {
      if (!(error instanceof ProblemError && error.status === 404) || performance.now() > endMs) throw error;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

function adviceFor(status: number | null): string {
  if (status === null) return 'Check the URL, and that the service can reach it.';
  if (status === 400 || status === 415) return 'Check the format.';
  return status < 500 ? 'Check that the URL is complete, and still valid.' : 'The chat has a problem.';
}

function Steps({ list }: { readonly list: SetupList }) {
  const { client } = useSession();
  const testing = useChange();
  const [isEditing, setEditing] = useState(false);
  const [id, setId] = useState<string>();
  const all = list.subscriptions.filter(takesNotices);
  const chat = all.find(({ origin }) => origin === 'stored') ?? all[0];
  const attempt = useAttempt(chat?.name, id, [chat?.changedAt]);
  const isReady = chat?.problem === null && !isEditing;
  function test(): void {
    setId(undefined);
    testing.run(async () => setId(await sendTest(client)));
  }
  return (
    <>
      <Step number={1} title="Paste the URL of your chat" isDone={isReady}>
        {isReady ? (
          <div class="row">
            <p class="wraps">
              The subscription <a href={pathTo('subscriptions', chat.name)}>{chat.name}</a> takes the notices.
              {chat.secrets?.urlOrigin && [' They go to ', <code key="host">{chat.secrets.urlOrigin}/…</code>]}
            </p>
            <button class="button" onClick={() => setEditing(true)}>
              {chat.origin === 'stored' ? 'Change it' : 'Add a chat'}
            </button>
          </div>
        ) : (
          <ChatForm
            list={list}
            chat={chat?.origin === 'stored' ? chat : undefined}
            onEditing={setEditing}
            onSaved={test}
          />
        )}
      </Step>
      <Step number={2} title="Get a test notice" isDone={isReady && isAccepted(attempt)}>
        {isReady && (
          <>
            <div class="stack" role="status">
              {id !== undefined && (
                <EndpointAnswer
                  subscription={chat.name}
                  attempt={attempt}
                  endpoint="The chat"
                  event="the test notice"
                  adviceFor={adviceFor}
                />
              )}
              {isAccepted(attempt) && (
                <p>
                  Look into the channel: if the notice is there, you are done. If not, change the format. To hear of a
                  silent sender too, set “Warn me after a silence of” in <a href={pathTo('sources')}>its source</a>.
                </p>
              )}
            </div>
            <Failure error={testing.error} />
            <div class="row">
              <button class="button" aria-disabled={testing.isBusy} onClick={test}>
                <Icon name="send" />
                Send a test notice
              </button>
            </div>
          </>
        )}
      </Step>
    </>
  );
}

type FormProps = {
  readonly list: SetupList;
  readonly chat: SetupEntry | undefined;
  readonly onEditing: (isEditing: boolean) => void;
  readonly onSaved: () => void;
};

/** The address is a secret, so it is only in its field. */
function ChatForm({ list, chat, onEditing, onSaved }: FormProps) {
  const { client } = useSession();
  const change = useChange();
  const field = useRef<HTMLInputElement>(null);
  const [guessed, setGuessed] = useState<string>();
  const [chosen, setChosen] = useState<string>();
  const format = chosen ?? guessed ?? (chat ? formatOf(chat.entry) : 'slack');
  // A stored format gives way only to a URL that clearly belongs to another chat.
  const guess = chat ? knownChatAt : chatFormatOf;
  const hasAddress = chat?.problem === null;
  async function save(apply: Apply): Promise<void> {
    onEditing(true);
    const name = chat?.name ?? freeName('notices', list.subscriptions);
    const entry = withValue(chat?.entry ?? ENTRY, 'push.as', format);
    const secretAddress = withProtocol(field.current!.value) || null;
    await saveSubscription(client, apply, { name, entry, stored: chat ?? null, secretAddress });
    onEditing(false);
    onSaved();
  }
  return (
    <ChangeForm
      change={change}
      task={save}
      verb="Save and test"
      others={hasAddress && <Cancel onClick={() => onEditing(false)} />}
    >
      <Field
        label="Webhook URL"
        hint={
          hasAddress
            ? 'Leave it empty to keep the present one. Notices that wait go to a new one.'
            : 'That of an incoming webhook in Slack, a webhook in Discord or Google Chat, a workflow in Teams, a topic in ntfy, or …/message?token=… of Gotify. It is stored encrypted, and never shown again.'
        }
      >
        {(ids) => (
          <input
            {...VERBATIM}
            {...ids}
            ref={field}
            inputMode="url"
            placeholder="https://hooks.slack.com/services/…"
            required={!hasAddress}
            onInput={(event) => setGuessed(guess(withProtocol(event.currentTarget.value)))}
          />
        )}
      </Field>
      <SelectField
        label="Format"
        hint={format === 'telegram' && 'Its URL is https://api.telegram.org/botTOKEN/sendMessage?chat_id=ID.'}
        options={CHAT_FORMATS.some(([one]) => one === format) ? CHAT_FORMATS : [...CHAT_FORMATS, [format, format]]}
        value={format}
        onChange={setChosen}
      />
    </ChangeForm>
  );
}
