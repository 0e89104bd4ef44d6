// Rejected webhooks that a source has kept, and the button that accepts them once the secret is right.
import { useState } from 'preact/hooks';
import type { Acceptance, KeptWebhooks, SourceState } from '../../../client/index.ts';
import { notKeptText } from '../../../client/not-kept.ts';
import { counted, number, sentence } from '../format.ts';
import { useSession } from '../session.ts';
import { SourceSecret } from '../setup/address-step.tsx';
import { inWordsOfForm } from '../setup/labels.ts';
import { needsSecret } from '../setup/modes.ts';
import { entryIn, useSetup } from '../setup/use-setup.tsx';
import { Action, bad, Dialog, good, type Message } from '../ui/actions.tsx';
import { Card, Notice } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { validText } from './source-texts.ts';

type Props = { readonly name: string; readonly kept: KeptWebhooks };

/** Requests without a signature alone are no news: every public address gets them. */
export const hasKept = (source: SourceState): source is SourceState & Props =>
  source.kept != null && (source.kept.count > 0 || source.kept.notKept.some(({ reason }) => reason !== 'no-signature'));

type CardProps = Props & Partial<Pick<SourceState, 'lastRejection'>> & { readonly title: string };

export function RejectedCard({ name, kept, lastRejection, title }: CardProps) {
  const { client, access } = useSession();
  const [isDiscarding, setDiscarding] = useState(false);
  const { count, valid, expiresAt } = kept;
  const changedAt = entryIn(useSetup().value, 'sources', name)?.changedAt ?? '';
  const isOfFormat = valid === 0 && lastRejection?.reason === 'signature-format' && lastRejection.at > changedAt;
  const mayAccept = access.may.manage && access.subscriptions === null;
  const actions = (mayAccept || access.may.erase) && (
    <>
      <button class="button" onClick={() => setDiscarding(true)}>
        {count === 0 ? 'Dismiss' : 'Discard'}…
      </button>
      {mayAccept && valid !== null && valid > 0 && (
        <Action icon="check" kind="primary" run={async () => messageFor(await client.source(name).acceptKept())}>
          Accept {counted(valid, 'webhook')}
        </Action>
      )}
    </>
  );
  const note = expiresAt !== null && (
    <>
      for seven days; the oldest until <Clock at={expiresAt} />
    </>
  );
  return (
    <Card title={title} note={note} actions={actions}>
      {count > 0 && isOfFormat && (
        <Notice tone="warn">
          <strong>{counted(count, 'rejected webhook')} can be recovered once the source is corrected.</strong>
          <p>{sentence(inWordsOfForm(lastRejection.detail))}</p>
        </Notice>
      )}
      {count > 0 && !isOfFormat && <Verdict {...kept} mayAccept={mayAccept} />}
      {count > 0 && valid === 0 && <SecretCorrection name={name} />}
      <NotKept {...kept} />
      {isDiscarding && <DiscardDialog name={name} kept={kept} onClose={() => setDiscarding(false)} />}
    </Card>
  );
}

export const NotKept = ({ notKept }: KeptWebhooks) =>
  notKept.length === 0 ? null : (
    <Notice tone={notKept.every(({ reason }) => reason === 'no-signature') ? 'plain' : 'warn'}>
      <strong>These cannot be recovered. Only their sender can send them again:</strong>
      {notKept.map(({ reason, count, firstAt }) => (
        <p key={reason}>
          {counted(count, 'request')} since <Clock at={firstAt} /> {notKeptText(reason)}.
        </p>
      ))}
    </Notice>
  );

/** Unlike a rotation, it replaces the wrong secret. */
function SecretCorrection({ name }: { readonly name: string }) {
  const list = useSetup().value;
  const [isOpen, setOpen] = useState(false);
  const source = entryIn(list, 'sources', name);
  if (!list?.available || source?.origin !== 'stored' || !needsSecret(source.entry)) return null;
  return (
    <div class="below-notice">
      {isOpen ? (
        <SourceSecret source={source} label="Correct secret" onEnd={() => setOpen(false)} />
      ) : (
        <button class="button" onClick={() => setOpen(true)}>
          Correct the secret…
        </button>
      )}
    </div>
  );
}

function Verdict({ count, valid, mayAccept }: KeptWebhooks & { readonly mayAccept: boolean }) {
  const all = counted(count, 'rejected webhook');
  if (valid === null) return <Notice tone="info">Verifying {all} with the present secret…</Notice>;
  if (valid === 0) {
    return (
      <Notice tone="plain">
        <strong>
          {all} {count === 1 ? 'is stored for recovery, but is not' : 'are stored for recovery, but none is'} valid with
          the present secret.
        </strong>
        <p>
          If the secret is wrong, correct it. If a second endpoint of the sender posts here, add its secret with “Rotate
          the secret”, and keep both. You can then accept them here. Otherwise they are not the sender's.
        </p>
      </Notice>
    );
  }
  return (
    <Notice tone="good">
      <strong>{validText(valid, count)}.</strong>
      <p>
        Accepting saves and delivers each valid one like any webhook.
        {valid < count && ' Those with a wrong signature are never saved.'}
        {!mayAccept && ' It needs an API key that may manage all subscriptions.'}
      </p>
    </Notice>
  );
}

export function messageFor({ valid, saved, duplicate, erased, checks }: Acceptance): Message {
  if (valid === 0) return bad('None was accepted: no valid one is left.');
  const details = [
    [saved, 'saved'],
    [duplicate, 'saved before'],
    [erased, 'erased meanwhile'],
    [checks, 'only verified the URL'],
  ] as const;
  const texts = details.filter(([count]) => count > 0).map(([count, text]) => `${number(count)} ${text}`);
  return good(`Accepted ${counted(valid, 'webhook')}${saved === valid ? '' : `: ${texts.join(', ')}`}.`);
}

function DiscardDialog({ name, kept: { count, valid }, onClose }: Props & { readonly onClose: () => void }) {
  const { client } = useSession();
  async function discard(): Promise<Message> {
    const discarded = await client.source(name).discardKept().finally(onClose);
    return good(discarded === 0 ? 'The counts are reset.' : `Discarded ${counted(discarded, 'rejected webhook')}.`);
  }
  return (
    <Dialog
      help="docs/webhooks.md#recover-rejected-webhooks"
      title={count === 0 ? 'Dismiss these counts?' : `Discard ${counted(count, 'rejected webhook')}?`}
      onClose={onClose}
    >
      <p>
        {count > 0 && 'They are deleted for good, and cannot be accepted afterwards. '}
        The counts of those that cannot be recovered start again.
      </p>
      {valid !== null && valid > 0 && <Notice tone="warn">{validText(valid, count)}, and would be lost.</Notice>}
      <div class="row end">
        <button class="button" onClick={onClose}>
          Cancel
        </button>
        <Action kind="danger" run={discard}>
          {count === 0 ? 'Dismiss' : 'Discard'}
        </Action>
      </div>
    </Dialog>
  );
}
