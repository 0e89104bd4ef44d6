// Enters and rolls secrets. One is in the page only until it is saved.
import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { NewSecrets, SetupEntry } from '../../../client/index.ts';
import { publicUrlOf } from '../root.ts';
import { useSession } from '../session.ts';
import { Action, announce, copy, Dialog, good } from '../ui/actions.tsx';
import { Checkbox, Field } from '../ui/fields.tsx';
import type { Apply, Question } from './apply.ts';
import { Conflict } from './conflict.tsx';
import { textOf, valueAt } from './draft.ts';
import { schemeOf } from './modes.ts';
import { unlessChanged } from './push-address.ts';
import { guideOf } from './sender-guides.ts';
import { ChangeForm, Failure, isConflict, useChange, USUAL } from './use-change.tsx';

type Entry = { readonly stored: SetupEntry };

export const guideFor = ({ entry }: SetupEntry) => guideOf(schemeOf(entry), textOf(valueAt(entry, 'verify.in')));

const randomSecret = (): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(24)), (byte) => byte.toString(16).padStart(2, '0')).join('');

function useSecrets() {
  const { setup } = useSession().client;
  return ({ kind, name, etag }: SetupEntry, secrets: NewSecrets): Parameters<Apply>[0] =>
    (call) =>
      setup.setSecrets(kind, name, secrets, { ...call, ...unlessChanged(etag) });
}

type FormProps = Entry & {
  readonly label: string;
  readonly hint: string;
  readonly verb: string;
  readonly secretsOf: (text: string) => NewSecrets;
  /** Offers to make one up. */
  readonly isOwn?: boolean | undefined;
  /** Whether it replaces one that has never verified a webhook. A warning about its removal would only be in the way. */
  readonly isCorrection?: () => Promise<boolean>;
  readonly others?: ComponentChildren;
  readonly children?: ComponentChildren;
  readonly onSaved: () => void;
};

const CORRECTION: Question = { ...USUAL, expected: /^A present secret is removed/ };
const COPY_URL = {
  title: 'Give the sender this URL',
  verb: 'I have copied it: save',
  text: 'It has the token in it, so it is shown only now.',
};

/** The text is only in its field, and in no state of the page. */
export function SecretForm(props: FormProps) {
  const { stored, label, hint, verb, secretsOf, isOwn, isCorrection, others, children, onSaved } = props;
  const change = useChange();
  const { access } = useSession();
  // After a conflict, the version that the person has accepted.
  const [theirs, setTheirs] = useState<SetupEntry | null>(null);
  const base = theirs ?? stored;
  const setting = useSecrets();
  const field = useRef<HTMLInputElement>(null);
  async function save(apply: Apply, from = base): Promise<void> {
    const input = field.current!;
    const text = input.value.trim();
    const question = (await isCorrection?.()) ? CORRECTION : USUAL;
    const { query } = guideFor(from);
    const url = `${publicUrlOf(access)}/v1/sources/${from.name}?${query}=${encodeURIComponent(text)}`;
    await apply(setting(from, secretsOf(text)), query === undefined ? question : { ...question, ...COPY_URL, url });
    input.value = '';
    onSaved();
  }
  function goOn(from: SetupEntry): void {
    setTheirs(from);
    change.run((apply) => save(apply, from));
  }
  const makeOne = () =>
    copy((field.current!.value = randomSecret()), 'a new secret. Give it to the sender, and save it');
  return (
    <ChangeForm
      change={change}
      task={save}
      verb={verb}
      failure={isConflict(change.error) && <Conflict mine={base} verb="Save mine anyway" onTheirs={goOn} />}
      others={
        <>
          {isOwn && (
            <Action icon="copy" run={makeOne}>
              Make one up and copy it
            </Action>
          )}
          {others}
        </>
      }
    >
      <Field label={label} hint={hint}>
        {(ids) => <input {...ids} ref={field} class="field" type="password" autocomplete="new-password" required />}
      </Field>
      {children}
    </ChangeForm>
  );
}

export const Cancel = ({ onClick }: { readonly onClick: () => void }) => (
  <button type="button" class="button" onClick={onClick}>
    Cancel
  </button>
);

type DialogProps = Entry & { readonly onClose: () => void };

function SourceSecretDialog({ stored, onClose }: DialogProps) {
  // Without one that can be read, there is nothing to keep.
  const hasSecret = stored.problem === null && stored.secrets?.count !== 0;
  const [keepsOld, setKeepsOld] = useState(hasSecret);
  const { secret: hint, isOwnSecret } = guideFor(stored);
  return (
    <Dialog
      title={`${hasSecret ? 'Rotate' : 'Enter'} the secret of ${stored.name}`}
      help="docs/setup.md#secrets"
      onClose={onClose}
    >
      <SecretForm
        stored={stored}
        label="New secret"
        hint={hint}
        verb="Save the secret"
        isOwn={isOwnSecret}
        secretsOf={(text) => ({ secrets: [text], ...(keepsOld && { keep: 1 }) })}
        others={<Cancel onClick={onClose} />}
        onSaved={() => {
          announce(good('Saved the secret.'));
          onClose();
        }}
      >
        {hasSecret && (
          <Checkbox
            label="Accept the present secret too, until the sender has changed over"
            value={keepsOld}
            onChange={setKeepsOld}
          />
        )}
      </SecretForm>
    </Dialog>
  );
}

const AuthorizationDialog = ({ stored, onClose }: DialogProps) => (
  <Dialog title={`Authorization of ${stored.name}`} help="docs/push.md#authenticate-at-your-endpoint" onClose={onClose}>
    <SecretForm
      stored={stored}
      label="Text of the header"
      hint="Such as Bearer and a token. It is sent with each push, and discarded if the URL gets another host."
      verb="Save the header"
      secretsOf={(authorization) => ({ authorization })}
      others={<Cancel onClick={onClose} />}
      onSaved={() => {
        announce(good('Saved the header.'));
        onClose();
      }}
    />
  </Dialog>
);

const ClientSecretDialog = ({ stored, onClose }: DialogProps) => (
  <Dialog title={`OAuth 2 client of ${stored.name}`} help="docs/push.md#oauth-2" onClose={onClose}>
    <SecretForm
      stored={stored}
      label="Client secret"
      hint="It is sent only to the token URL, and discarded if that URL or the host of the endpoint changes."
      verb="Save the secret"
      secretsOf={(clientSecret) => ({ clientSecret })}
      others={<Cancel onClick={onClose} />}
      onSaved={() => {
        announce(good('Saved the client secret.'));
        onClose();
      }}
    />
  </Dialog>
);

const REMOVE_OLD = {
  title: 'Remove the old secret?',
  verb: 'Remove it',
  text: 'Only the newest one stays. Do this when the other side has changed over.',
};
const ROLL = {
  title: 'Make a new signing secret?',
  verb: 'Make it',
  text: 'Until you remove the old one, each push has a signature of both. So your handler can change over at any time.',
};
const UNLOCK = {
  title: 'Give up the stored secrets?',
  verb: 'Give them up',
  text: 'Do this only if the encryption key is lost. Check the URL first: a subscription that was changed in Redis looks the same.',
};
const REMOVE_HEADER = { title: 'Remove the header?', verb: 'Remove it', text: 'Pushes are then sent without it.' };

const button = (text: string, onClick: () => void) => (
  <button class="button" onClick={onClick}>
    {text}…
  </button>
);

/** Which secrets there are, and the buttons that change them. */
export function Secrets({ stored }: Entry) {
  const change = useChange();
  const setting = useSecrets();
  // As it was when the dialog opened, so that another's change is noticed.
  const [edited, setEdited] = useState<SetupEntry | null>(null);
  const { count = 0, hasAuthorization = false, headerNames = [], hasClientSecret } = stored.secrets ?? {};
  const isSource = stored.kind === 'sources';
  const signsItself = !isSource && count > 0;
  const asking = (text: string, secrets: NewSecrets, question: typeof ROLL) =>
    button(text, () => change.run((apply) => apply(setting(stored, secrets), question)));
  if (!isSource && stored.problem?.code === 'secrets-locked') {
    return (
      <div class="stack tight">
        <p>They cannot be decrypted.</p>
        <div class="row">{asking('Begin without them', {}, UNLOCK)}</div>
        <Failure error={change.error} />
        {change.dialog}
      </div>
    );
  }
  const headers = [...(hasAuthorization ? ['Authorization'] : []), ...headerNames];
  const hasOAuth = valueAt(stored.entry, 'push.oauth2') !== undefined;
  const Editor = isSource ? SourceSecretDialog : hasOAuth ? ClientSecretDialog : AuthorizationDialog;
  return (
    <div class="stack tight">
      <p>
        {count === 0 && (isSource ? 'None yet.' : 'It has no signing secret of its own.')}
        {count === 1 && 'One is stored, and cannot be shown.'}
        {count > 1 && `${count} are valid. Remove the old one when it is no longer used.`}
        {headers.length > 0 && ` Secret headers: ${headers.join(', ')}.`}
        {hasOAuth && (hasClientSecret ? ' The client secret is stored.' : ' The client secret is missing.')}
      </p>
      <div class="row">
        {isSource &&
          button(count === 0 || stored.problem ? 'Enter the secret' : 'Rotate the secret', () => setEdited(stored))}
        {signsItself && asking('Rotate the secret', { generate: true, keep: 1 }, ROLL)}
        {count > 1 && asking('Remove the old secret', { keep: 1 }, REMOVE_OLD)}
        {!isSource && button(hasOAuth ? 'Set the client secret' : 'Set Authorization', () => setEdited(stored))}
        {hasAuthorization && asking('Remove Authorization', { authorization: null }, REMOVE_HEADER)}
      </div>
      <Failure error={change.error} />
      {change.dialog}
      {edited && <Editor stored={edited} onClose={() => setEdited(null)} />}
    </div>
  );
}
