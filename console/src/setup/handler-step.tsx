// The address of the handler, and its answer to the event that has arrived.
import { useState } from 'preact/hooks';
import type { EventDelivery, EventSummary, SetupEntry, SetupList } from '../../../client/index.ts';
import { titleOf } from '../events/event-table.tsx';
import { SERVICE_URL } from '../root.ts';
import { eventsPath, pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { Copyable } from '../ui/actions.tsx';
import { TextField, Tiles } from '../ui/fields.tsx';
import { hasSecret } from './address-step.tsx';
import type { Apply } from './apply.ts';
import { withUsedDefaults } from './body-draft.ts';
import { freeName, textOf, valueAt, withValue } from './draft.ts';
import { LABELS } from './labels.ts';
import { needsSecret, OWN_BODY, PULL, schemeOf, wayOf, withWay } from './modes.ts';
import { mayHaveSecret, NEW_URL_HINT, saveSubscription, withProtocol } from './push-address.ts';
import { isAccepted, EndpointAnswer, useAttempt } from './endpoint-answer.tsx';
import { Cancel } from './secrets.tsx';
import { signsWithPrivateKey } from './sender-guides.ts';
import { Step } from './step.tsx';
import { BODY_TILE, waysFor } from './subscription-fields.tsx';
import { TestEventButton } from './test-event.tsx';
import { ChangeForm, useChange } from './use-change.tsx';
import { formPath, NOTICES_PATH } from './use-setup.tsx';

type Props = {
  readonly title: string;
  readonly list: SetupList;
  readonly source: SetupEntry;
  readonly sender: string;
  /** When the source was created. The subscription begins there, so that it gets the events that came before it. */
  readonly since: string;
  /** Newest first. */
  readonly events: readonly EventSummary[];
};

const addressOf = ({ entry, secrets }: SetupEntry): string =>
  textOf(valueAt(entry, 'push.url')) || (secrets?.urlOrigin ? `${secrets.urlOrigin}/…` : '');

function adviceFor(status: number | null, isOriginal: boolean): string {
  if (status === null) return 'Check that it runs, and that the service can reach its URL.';
  if (status === 404 || status === 405) return 'Check the path of its URL.';
  if (status < 400) return 'Redirects are not followed, so enter the final URL.';
  if (![400, 401, 403].includes(status)) return 'Its log should say why.';
  return isOriginal
    ? 'Check that it verifies with the secret of step 2. A new webhook at the sender usually has a new secret.'
    : 'Check that it verifies with the secret that was shown once.';
}

function signatureOf({ entry }: SetupEntry): string {
  if (!needsSecret(entry)) return 'With the same body and headers. This service adds no signature.';
  return signsWithPrivateKey(schemeOf(entry))
    ? 'With the sender’s own signature. A handler that checks its time rejects an event that has waited.'
    : 'Re-signed with the secret of step 2. Your handler needs that same secret, and no other change.';
}

export function HandlerStep(props: Props) {
  const { title, list, source, events } = props;
  const [isEditing, setEditing] = useState(false);
  // The list shows a change only a moment later.
  const [savedAt, setSavedAt] = useState<string | null>(null);
  const own = list.subscriptions.filter(
    ({ origin, entry }) => origin === 'stored' && textOf(entry['sources']) === source.name,
  );
  const handler = own.find(({ entry }) => entry['push'] !== undefined) ?? own[0];
  const passesOver = ({ subscription, outcome }: EventDelivery): boolean =>
    subscription === handler?.name && outcome !== null && outcome !== 'done';
  const event = events.find(({ deliveries }) => !deliveries.some(passesOver));
  const attempt = useAttempt(handler?.name, event?.id, [savedAt, handler?.changedAt, source.changedAt]);
  const isDelivered = isAccepted(attempt);
  const isPulled = handler?.entry['push'] === undefined;
  if (!hasSecret(source) || handler === undefined || handler.problem !== null || isEditing) {
    // The same shape as below, so that the step stays in the page, and can take the focus.
    return (
      <>
        <Step number={4} title={title}>
          {hasSecret(source) && (
            <HandlerForm {...props} handler={handler} onEditing={setEditing} onSaved={setSavedAt} />
          )}
        </Step>
        {null}
      </>
    );
  }
  const link = <a href={pathTo('subscriptions', handler.name)}>{handler.name}</a>;
  const isOriginal = valueAt(handler.entry, 'push.as') === 'original';
  return (
    <>
      <Step number={4} title={title} isDone={isDelivered || isPulled}>
        <div class="row">
          <p class="wraps">
            {isPulled
              ? ['Your workers pull from the subscription ', link, '.']
              : ['The subscription ', link, ' pushes to ']}
            {!isPulled && <code>{addressOf(handler)}</code>}
          </p>
          <button class="button" onClick={() => setEditing(true)}>
            Change it
          </button>
        </div>
        {isPulled && <PullCommand name={handler.name} />}
        <div class="stack" role="status">
          {!isPulled && event === undefined && <p class="hint">Its answer to the next event appears here.</p>}
          {!isPulled && event !== undefined && (
            <EndpointAnswer
              subscription={handler.name}
              attempt={attempt}
              endpoint="Your handler"
              event={titleOf(event)}
              retest={<TestEventButton sources={[source.name]} />}
              adviceFor={(status) => adviceFor(status, isOriginal)}
            />
          )}
        </div>
      </Step>
      {(isDelivered || isPulled) && (
        <nav class="row" aria-label="Next steps">
          <a class="button primary" href={eventsPath()}>
            Go to the events
          </a>
          <a class="button" href={formPath('subscriptions', handler.name)}>
            Add a filter
          </a>
          <a class="button" href={NOTICES_PATH}>
            Send problems to your chat
          </a>
        </nav>
      )}
    </>
  );
}

function PullCommand({ name }: { readonly name: string }) {
  const key = useSession().access.needsKey ? ' -H "authorization: Bearer $ITEMS_API_KEY"' : '';
  const command = `curl ${SERVICE_URL}/v1/subscriptions/${name}/pull${key} -H 'content-type: application/json' -d '{}'`;
  return (
    <p class="command">
      <Copyable text={command} what="the command" />
    </p>
  );
}

type FormProps = Props & {
  readonly handler: SetupEntry | undefined;
  readonly onEditing: (is: boolean) => void;
  readonly onSaved: (at: string | null) => void;
};

function HandlerForm({ list, source, sender, since, handler, onEditing, onSaved }: FormProps) {
  const { client } = useSession();
  const change = useChange();
  const present = handler?.entry ?? { sources: [source.name], from: since, push: { as: 'original' } };
  // Null until the person changes them, so that all else stays as it is stored, also after a change by somebody else.
  const [typed, setTyped] = useState<string | null>(null);
  const [chosen, setChosen] = useState<string | null>(null);
  const way = chosen ?? wayOf(present);
  const secretOrigin = handler?.secrets?.urlOrigin;
  const ways = waysFor(sender, signatureOf(source));
  async function save(apply: Apply): Promise<void> {
    // The form must stay while a secret is shown, although the subscription exists by then.
    onEditing(true);
    const name =
      handler?.name ?? freeName(`${source.name.replaceAll('.', '-').slice(0, 50)}-handler`, list.subscriptions);
    const address = way === PULL || typed === null ? '' : withProtocol(typed);
    const changed = withWay(present, way);
    const entry = withUsedDefaults(address === '' ? changed : withValue(changed, 'push.url', address));
    const secretAddress = mayHaveSecret(address) ? address : null;
    const draft = { name, entry, stored: handler ?? null, secretAddress };
    await saveSubscription(client, apply, draft, ({ changedAt }) => onSaved(changedAt));
    // What failed at the former address need not wait for its next attempt. That attempt comes anyway.
    if (handler !== undefined)
      await client
        .subscription(name)
        .resendWaiting()
        .catch(() => {});
    onEditing(false);
  }
  return (
    <ChangeForm
      change={change}
      task={save}
      verb={handler === undefined ? 'Connect' : 'Save'}
      others={handler?.problem === null && <Cancel onClick={() => onEditing(false)} />}
    >
      {way !== PULL && (
        <TextField
          label={LABELS['push.url']}
          placeholder={secretOrigin ? `${secretOrigin}/…` : 'https://shop.example/webhooks'}
          hint={
            handler === undefined
              ? `It gets every event of this source, also those that have arrived already. Make sure that ${sender} no longer posts to it directly.`
              : NEW_URL_HINT
          }
          inputMode="url"
          required={!secretOrigin}
          value={typed ?? textOf(valueAt(present, 'push.url'))}
          onChange={setTyped}
        />
      )}
      <Tiles
        label={LABELS['push.as']}
        options={wayOf(present) === OWN_BODY ? [...ways, BODY_TILE] : ways}
        value={way}
        onChange={setChosen}
      />
    </ChangeForm>
  );
}
