// Asks for an API key.
import { useState } from 'preact/hooks';
import { isUnauthorized, messageOf, openSession, type Session, storeKey } from './session.ts';
import { OtherKeyCommands } from './setup/use-setup.tsx';
import { Heading, Notice } from './ui/parts.tsx';

type Props = { readonly wasRejected: boolean; readonly onSession: (session: Session) => void };

const CREATE_KEY = './items key create support \\\n  --scopes items:read,subscriptions:manage';
const WRONG = 'This API key is not valid. It may be mistyped, expired or revoked.';

export function SignIn({ wasRejected, onSession }: Props) {
  const [problem, setProblem] = useState(
    wasRejected ? 'The service no longer accepts your API key. Sign in again.' : null,
  );
  async function signIn(form: FormData): Promise<void> {
    const pasted = (form.get('key') as string).replaceAll(/\p{Cf}/gu, '').trim();
    // Without quotes, "Bearer" or a variable's name that were copied along.
    const key = /items_[a-z\d]{12}_[\w-]+/.exec(pasted)?.[0] ?? pasted;
    // Other characters cannot be sent in a header.
    if (!/^[!-~]+$/.test(key)) return setProblem(WRONG);
    try {
      const session = await openSession(key);
      storeKey(key, form.has('stay'));
      onSession(session);
    } catch (error) {
      setProblem(isUnauthorized(error) ? WRONG : messageOf(error));
    }
  }
  return (
    <form
      class="card padded sign-in"
      onSubmit={(event) => {
        event.preventDefault();
        void signIn(new FormData(event.currentTarget));
      }}
    >
      <Heading
        title="Sign in"
        help="docs/console.md#sign-in"
        about="Find an event, see what became of it, and send it again."
      />
      {problem !== null && <Notice tone="bad">{problem}</Notice>}
      <label class="labelled">
        API key
        <input
          class="field"
          name="key"
          type="password"
          placeholder="items_…"
          autocomplete="current-password"
          required
          autofocus
        />
      </label>
      <label class="row">
        <input name="stay" type="checkbox" /> Stay signed in on this device
      </label>
      <button class="button primary">Sign in</button>
      <p class="muted">No API key yet? An operator creates one with:</p>
      <pre class="command">{CREATE_KEY}</pre>
      <OtherKeyCommands />
    </form>
  );
}
