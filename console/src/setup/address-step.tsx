// The address for the sender, and its secret.
import { useState } from 'preact/hooks';
import type { ItemsClient, SetupEntry } from '../../../client/index.ts';
import { capitalised } from '../format.ts';
import { publicUrlOf } from '../root.ts';
import { useSession } from '../session.ts';
import { Action, announce, copy, Copyable, good } from '../ui/actions.tsx';
import { Notice } from '../ui/parts.tsx';
import { needsSecret, schemeOf } from './modes.ts';
import { Cancel, guideFor, SecretForm } from './secrets.tsx';
import { guideOf, isLocalHost } from './sender-guides.ts';
import { isOfSender } from './test-event.tsx';
import { VerificationTokens } from './verification-tokens.tsx';

export const hasSecret = ({ entry, secrets, problem }: SetupEntry): boolean =>
  !needsSecret(entry) || (problem === null && secrets?.count !== 0);

/** `isConnected`: the sender itself has sent an event. */
type Props = { readonly source: SetupEntry; readonly sender: string; readonly isConnected: boolean };

export function AddressStep({ source, sender, isConnected }: Props) {
  const [isReplacing, setReplacing] = useState(false);
  const guide = guideFor(source);
  const base = publicUrlOf(useSession().access);
  const address = `${base}/v1/sources/${source.name}${guide.query ? `?${guide.query}=SECRET` : ''}`;
  const isLocal = isLocalHost(new URL(base).hostname);
  const isStripe = schemeOf(source.entry) === 'stripe';
  return (
    <>
      <div class="stack tight">
        <div class="address">
          <code>{address}</code>
          {guide.query === undefined && (
            <Action icon="copy" run={() => copy(address, 'the URL')}>
              Copy the URL
            </Action>
          )}
        </div>
        {guide.query && (
          <p class="hint">SECRET stands for the token. You get the whole URL when you save the secret.</p>
        )}
        {!isConnected && !(isLocal && isStripe) && <p class="hint">{guide.address}</p>}
      </div>
      <VerificationTokens source={source} />
      {!hasSecret(source) && <SourceSecret source={source} />}
      {hasSecret(source) && isReplacing && <SourceSecret source={source} onEnd={() => setReplacing(false)} />}
      {hasSecret(source) && !isReplacing && needsSecret(source.entry) && (
        <p class="row">
          The secret is stored, encrypted.
          <button class="button" onClick={() => setReplacing(true)}>
            Replace it
          </button>
        </p>
      )}
      {!isConnected && <ExistingHandler source={source} sender={sender} />}
      {!isConnected && isLocal && <LocalAddress address={address} sender={sender} isStripe={isStripe} />}
    </>
  );
}

/** A new webhook usually has a new secret, which the handler would reject. */
function ExistingHandler({ source, sender }: Omit<Props, 'isConnected'>) {
  const { hostname } = new URL(publicUrlOf(useSession().access));
  const hasOne = needsSecret(source.entry);
  const webhook = ['stripe', 'paddle'].includes(schemeOf(source.entry)) ? 'destination' : 'webhook';
  return (
    <div class="stack tight">
      <p>
        <strong>If your handler already gets events from {sender}:</strong>{' '}
        {hasOne && 'paste the secret that it already uses, then '}change the URL of the existing {webhook} to the one
        above
        {isLocalHost(hostname) && ', once the internet can reach it'}. Events wait here until you connect the handler in
        step 4.
      </p>
      <p>
        <strong>If you create a new {webhook} instead:</strong> {hasOne && 'your handler needs its secret, too. '}
        {hasOne ? 'Turn' : 'turn'} off the old one, or the handler gets every event twice.
      </p>
    </div>
  );
}

const EXAMINED_EVENTS = 100;

/** Only if that is certain, because the time of the last webhook comes some seconds late, and is not kept for ever. */
async function hasHadOnlyTests(client: ItemsClient, source: string): Promise<boolean> {
  const [{ events }, sources] = await Promise.all([
    client.events({ source, limit: EXAMINED_EVENTS }),
    client.sources(),
  ]);
  const { lastEventAt } = sources.find(({ name }) => name === source) ?? {};
  return lastEventAt === null && events.length < EXAMINED_EVENTS && !events.some(isOfSender);
}

type SecretProps = Pick<Props, 'source'> & { readonly label?: string; readonly onEnd?: () => void };

export function SourceSecret({ source, label = 'Secret', onEnd }: SecretProps) {
  const { client } = useSession();
  const { secret: hint, isOwnSecret } = guideFor(source);
  return (
    <SecretForm
      stored={source}
      label={label}
      hint={hint}
      verb="Save the secret"
      isOwn={isOwnSecret}
      isCorrection={async () => hasSecret(source) && (await hasHadOnlyTests(client, source.name).catch(() => false))}
      secretsOf={(text) => ({ secrets: [text] })}
      others={onEnd && <Cancel onClick={onEnd} />}
      onSaved={() => {
        if (hasSecret(source)) announce(good('Saved the secret.'));
        onEnd?.();
      }}
    />
  );
}

type LocalProps = { readonly address: string; readonly sender: string; readonly isStripe: boolean };

const LocalAddress = ({ address, sender, isStripe }: LocalProps) => (
  <Notice tone="info">
    <div class="stack tight">
      <p>
        <strong>{capitalised(sender)} cannot reach this URL from the internet.</strong>{' '}
        {isStripe
          ? 'Let the Stripe CLI forward its events. It prints a secret of its own, for the field above and for your handler:'
          : `Start a tunnel, and give ${sender} the tunnel’s host in place of ${location.host}:`}
      </p>
      <Copyable
        text={isStripe ? `stripe listen --forward-to ${address}` : `cloudflared tunnel --url ${location.origin}`}
        what="the command"
      />
      {isStripe && (
        <p>
          Or start a tunnel, and use its host in place of {location.host}. {guideOf('stripe').address}
        </p>
      )}
    </div>
  </Notice>
);
