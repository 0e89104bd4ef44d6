// The tokens of Notion's handshakes, one of which the user must paste into Notion.
import type { SetupEntry } from '../../../client/index.ts';
import { Copyable } from '../ui/actions.tsx';

export const VerificationTokens = ({ source }: { readonly source: SetupEntry }) =>
  source.verificationTokens === undefined ? null : (
    <div class="stack tight">
      <p>
        Paste the verification token into Notion. Anybody can post one, so the secret of this source must be the token
        that Notion accepts.
      </p>
      {source.verificationTokens.map(({ token, at, address }) => (
        <div key={at} class="stack tight">
          <Copyable text={token} what="the token" />
          <p class="hint">
            From {address} at {new Date(at).toLocaleString()}
          </p>
        </div>
      ))}
    </div>
  );
