// Takes the secret that Notion posts in its handshake. It never becomes an item: only who may change the configuration sees it.
import { randomUUID } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import { inSpace } from '../../../model/space.ts';
import { SetupRefusal } from '../../../features/setup/refusal.ts';
import { decrypt, encrypt } from '../../../features/setup/encryption.ts';
import { etagOf } from '../../../features/setup/view.ts';
import type { Source } from '../../../features/sources/source.ts';
import { isNotion, verificationTokenIn } from '../../../features/sources/verification-token.ts';
import type { Webhook } from '../../../features/sources/webhook.ts';
import { describeRequest } from '../../../features/rejected/describe-request.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import type { SetupDeps } from '../../../features/setup/ports.ts';
import type { AuditLog } from '../../../lib/observability/audit-log.ts';
import { audit } from '../../admission/access/audit.ts';

/** Nothing proves who has sent a handshake. So a source takes its secret from one only while somebody is setting it up. */
const ADOPTS_FOR_MS = 3_600_000;
const SHOWN_FOR_MS = 86_400_000;

type Deps = {
  readonly history: HistoryAccess;
  readonly setup: SetupDeps;
  readonly auditLog: AuditLog | null;
};

/** Like `checkListOf`. No other route reads it. */
const listOf = ({ space, name }: Source): string => `${inSpace(space, name)}:tokens`;

/** Returns whether the webhook is such a handshake. Throws `ServiceFailure` if the new secret is not confirmed. */
export async function takeVerificationToken(
  webhook: Webhook,
  source: Source,
  request: FastifyRequest,
  deps: Deps,
): Promise<boolean> {
  const token = source.asksFor === 'api-key' ? null : verificationTokenIn(webhook.unpacked, isNotion(source));
  if (token === null) return false;
  const key = deps.setup.known.keys.at(-1);
  deps.history.recorder.rejected(listOf(source), key === undefined ? 'plain' : 'encrypted', () => ({
    detail: key === undefined ? token : encrypt(key, [token], Buffer.from(listOf(source))),
    status: 200,
    ...describeRequest(request, source),
  }));
  if (isNotion(source) && source.lacksSecret === 'missing') await adopt(token, source, request, deps);
  return true;
}

async function adopt(token: string, { name }: Source, request: FastifyRequest, deps: Deps): Promise<void> {
  const record = deps.setup.known.find('sources', name)?.record;
  if (record?.secrets.count !== 0 || Date.now() - record.atMs > ADOPTS_FOR_MS) return;
  audit(deps.auditLog, request, { event: 'setup', outcome: 'secrets', source: name });
  const change = { kind: 'sources', name, by: name, keyId: null, token: randomUUID() } as const;
  const limits = { isDryRun: false, isBehindFile: false, mayErase: false };
  try {
    // Only in the revision without a secret, so that no handshake replaces one.
    const accepts = (etag: string | null): boolean => etag === etagOf(record);
    await deps.setup.editor.setSecrets({ ...change, ...limits, accepts }, { secrets: [token] });
  } catch (error) {
    if (!(error instanceof SetupRefusal)) throw error;
  }
}

/** Newest first. None while Redis does not respond. */
export async function verificationTokensOf(source: Source, { history, setup }: Deps) {
  const handshakes = await history.store.rejectionsOf(listOf(source)).catch(() => []);
  const opened = (detail: string): string[] =>
    setup.known.keys.flatMap((key) => (decrypt(key, detail, Buffer.from(listOf(source))) as string[] | null) ?? []);
  return handshakes
    .filter(({ atMs }) => Date.now() - atMs < SHOWN_FOR_MS)
    .toSorted((a, b) => b.atMs - a.atMs)
    .flatMap(({ reason, detail, atMs, address }) =>
      (reason === 'plain' ? [detail] : opened(detail)).map((token) => ({
        token,
        at: new Date(atMs).toISOString(),
        address,
      })),
    );
}
