// /v1/setup: creates, reads, changes and deletes the sources and subscriptions that the service stores.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { SETUP_SCOPE } from '../../../features/auth/key-file.ts';
import { FileError, jsonIn } from '../../../lib/json-file/json-file.ts';
import { requestToken } from '../../../model/request-token.ts';
import { objectIn } from '../../../features/setup/definition.ts';
import { type Author, type ChangeRequest, type ChangeResult, noEntry } from '../../../features/setup/editor.ts';
import { invalid, SetupRefusal } from '../../../features/setup/refusal.ts';
import { type Definition, type Kind, KINDS } from '../../../features/setup/stored-entry.ts';
import { type EntryView, fileView, storedView } from '../../../features/setup/view.ts';
import { SENDER_NAMES } from '../../../features/sources/known-entries.ts';
import { waitAtMost } from '../../../lib/timeout.ts';
import { isNotion } from '../../../features/sources/verification-token.ts';
import type { SetupDeps } from '../../../features/setup/ports.ts';
import { audit } from '../../admission/access/audit.ts';
import { sourceOf } from '../../admission/access/authentication.ts';
import type * as schemas from '../contract/setup-schemas.ts';
import { sendFresh, withTime } from '../common/responses.ts';
import { withoutNullFields } from '../../server/request/null-fields.ts';
import { attemptIdOf, idempotencyKeyOf } from '../../server/request/request-headers.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { notJson } from '../../server/request/malformed.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { nameIn } from '../../admission/access/subscription-access.ts';
import { verificationTokensOf } from '../webhooks/verification-tokens.ts';
import { lookAgain } from './look-again.ts';
import { sealedRoute } from './sealed-route.ts';
import { readSecrets } from './secrets-body.ts';
import { forbidden, whyNotSetup } from '../../admission/access/setup-access.ts';
import { testEventRoute } from './test-event-route.ts';
import type { SetupRouteDeps } from './deps.ts';

/** Every instance keeps all entries in memory, and the history has each version twice. */
export const SETUP_BODY = { maxBytes: 65_536, maxLevels: 64, maxValues: 4_096 };
export const HISTORY_PAGE = 100;
export const MAX_HISTORY_PAGE_LENGTH = 1_048_576;
/** Each can have two whole entries. */
const CHANGES_PER_READ = 16;
const TOKENS_WAIT_MS = 1_000;

const config = { scope: SETUP_SCOPE };

export const changeQuery = z.object({
  dryRun: z.enum(['true', 'false'], 'must be true or false').default('false').meta({
    description: 'Checks the change and returns its warnings, but stores nothing.',
  }),
  behindFile: z.enum(['true', 'false'], 'must be true or false').default('false').meta({
    description: 'Also stores the entry if a file has its name. It takes over when the file gives the name up.',
  }),
  acceptLoss: z.enum(['true', 'false'], 'must be true or false').default('false').meta({
    description: 'Also deletes a subscription that has not delivered all its events.',
  }),
});

const changeId = z
  .string()
  .regex(/^[1-9]\d{0,14}-\d{1,15}$/, 'must be the `nextCursor` of a page')
  .optional();

export const historyQuery = z.object({
  kind: z.enum(KINDS, 'must be sources or subscriptions').optional(),
  name: z.string().max(64).optional(),
  cursor: changeId.meta({ description: 'The `nextCursor` of the previous page.' }),
  before: changeId.meta({ description: 'The same as `cursor`.' }),
  limit: z.coerce.number('must be a number from 1 to 100').int().min(1).max(HISTORY_PAGE).default(50),
});

export function setupRoutes(app: FastifyInstance, deps: SetupRouteDeps): void {
  const { setup } = deps;
  const { editor } = setup;
  const onRequest = async (request: FastifyRequest): Promise<void> => {
    const refusal = whyNotSetup(request, deps);
    if (refusal !== null) throw forbidden(refusal);
  };
  const options = { config, onRequest, bodyLimit: SETUP_BODY.maxBytes };

  app.get('/v1/setup', { config: { ...config, worksWithoutStore: true } }, async (request, reply) => {
    const refusal = whyNotSetup(request, deps);
    const nothing = { available: false, problems: [], sources: [], subscriptions: [], senders: SENDER_NAMES };
    if (refusal !== null)
      return sendFresh<typeof schemas.list>(reply, {
        ...nothing,
        unavailable: { reason: 'not-local', detail: refusal },
      });
    await newest(setup);
    const available = setup.known.keys.length > 0;
    return sendFresh<typeof schemas.list>(reply, {
      ...nothing,
      available,
      unavailable: available ? null : { reason: 'no-key', detail: setup.whyNoKey() },
      problems: setup.problems(),
      sources: await Promise.all(
        viewsOf('sources', setup).map(async (view) =>
          isNotion(deps.sources.get(view.name)) ? withTokens(view, deps) : view,
        ),
      ),
      subscriptions: viewsOf('subscriptions', setup),
    });
  });

  app.get('/v1/setup/history', options, async (request, reply) =>
    sendFresh<typeof schemas.historyPage>(reply, await historyOf(parseQuery(historyQuery, request.query), setup)),
  );

  app.post('/v1/setup/rekey', options, async (request, reply) => {
    audit(deps.auditLog, request, { event: 'setup', outcome: 'rekey' });
    return sendFresh<typeof schemas.rekeyed>(reply, await editor.rekey(authorOf(request)));
  });

  sealedRoute(app, deps);
  testEventRoute(app, options, deps);

  for (const kind of KINDS) {
    const path = `/v1/setup/${kind}/:name`;
    const changing =
      (outcome: string, change: (asked: ChangeRequest, body: unknown) => Promise<ChangeResult>) =>
      async (request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> => {
        const asked = changeRequestOf(kind, request, deps);
        const subject = { [kind === 'sources' ? 'source' : 'subscription']: asked.name.slice(0, 64) };
        // Before the change, which can have an effect even if it fails.
        if (!asked.isDryRun) audit(deps.auditLog, request, { event: 'setup', outcome, ...subject });
        const result = await change(asked, request.body).catch((error: unknown) => {
          throw error instanceof SetupRefusal && error.code === 'forbidden' ? forbidden(error.message) : error;
        });
        return sendEntry(reply.code(result.outcome === 'created' && !result.dryRun ? 201 : 200), result);
      };

    app.get(path, options, async (request, reply) => {
      await newest(setup);
      const view = viewsOf(kind, setup).find(({ name }) => name === nameIn(request));
      if (view === undefined) throw noEntry(kind);
      return sendEntry(reply, await withTokens(view, deps));
    });
    app.put(
      path,
      options,
      changing('put', (asked, body) => editor.put(asked, definitionIn(body))),
    );
    app.delete(
      path,
      options,
      changing('delete', (asked) => editor.delete(asked)),
    );
    app.put(
      `${path}/secrets`,
      options,
      changing('secrets', (asked, body) => editor.setSecrets(asked, readSecrets(secretsIn(body)))),
    );
  }
}

/** Without the store, what this instance knows is shown, unless that is nothing. */
async function newest(setup: SetupDeps): Promise<void> {
  const { known } = setup;
  if (!(await lookAgain(setup)) && known.storeStamp === null && known.snapshot.stamp === '')
    throw new ProblemError('store-unavailable', 'this instance has not read the configuration yet; retry the request');
}

async function withTokens(view: EntryView, deps: SetupRouteDeps) {
  const source = view.kind === 'sources' ? deps.sources.get(view.name) : undefined;
  // The configuration must also be shown while Redis hangs.
  const verificationTokens = source && (await waitAtMost(verificationTokensOf(source, deps), TOKENS_WAIT_MS));
  return verificationTokens?.length ? { ...view, verificationTokens } : view;
}

const sendEntry = (reply: FastifyReply, view: EntryView): FastifyReply =>
  sendFresh<typeof schemas.entry>(view.etag === null ? reply : reply.header('etag', view.etag), view);

/** By name, and the entry of a file first. */
function viewsOf(kind: Kind, { known, inFile }: SetupDeps): EntryView[] {
  const written = inFile(kind);
  const stored = known.entries.filter(({ record }) => record.kind === kind);
  return [
    ...[...written].map(([name, entry]) => fileView(kind, name, entry)),
    ...stored.map((opened) => storedView(opened, written.has(opened.record.name))),
  ].toSorted((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
}

async function historyOf(
  { kind, name, before, cursor = before, limit }: z.output<typeof historyQuery>,
  { store }: SetupDeps,
) {
  const changes = [];
  let [length, nextCursor] = [0, null as string | null];
  for await (const change of changesBefore(cursor ?? null, store)) {
    if (change.kind !== (kind ?? change.kind) || change.name !== (name ?? change.name)) continue;
    if (changes.length === limit || length > MAX_HISTORY_PAGE_LENGTH) {
      nextCursor = changes.at(-1)!.id;
      break;
    }
    changes.push(change);
    length += JSON.stringify(change).length;
  }
  return { changes: changes.map(withTime), nextCursor, next: nextCursor };
}

/** Newest first. */
async function* changesBefore(cursor: string | null, store: SetupDeps['store']) {
  for (let last = cursor; ;) {
    const some = await store.history(last, CHANGES_PER_READ);
    yield* some;
    if (some.length < CHANGES_PER_READ) return;
    last = some.at(-1)!.id;
  }
}

const authorOf = (request: FastifyRequest): Author => ({ by: sourceOf(request), keyId: request.caller?.keyId ?? null });

function changeRequestOf(kind: Kind, request: FastifyRequest, { isTrustedProxy }: SetupRouteDeps): ChangeRequest {
  const { headers, socket, query } = request;
  const attemptId = isTrustedProxy(socket.remoteAddress) ? attemptIdOf(headers) : undefined;
  const author = authorOf(request);
  const { dryRun, behindFile, acceptLoss } = parseQuery(changeQuery, query);
  const { 'if-match': wanted, 'if-none-match': unwanted } = headers;
  return {
    kind,
    name: nameIn(request),
    ...author,
    token: requestToken({ source: author.by, idempotencyKey: idempotencyKeyOf(headers), attemptId }).token,
    isDryRun: dryRun === 'true',
    isBehindFile: behindFile === 'true',
    acceptsLoss: acceptLoss === 'true',
    mayErase: request.caller?.scopes.has('items:delete') ?? true,
    accepts: (etag) =>
      (wanted === undefined || names(wanted, etag)) && (unwanted === undefined || !names(unwanted, etag)),
  };
}

/** When they compress a response, nginx marks its ETag as weak, and Caddy and Apache add the coding. People leave out the quotes. */
const names = (header: string, etag: string | null): boolean =>
  etag !== null &&
  header
    .split(',')
    .map((one) => one.trim().replace(/^W\//, ''))
    // Also as it is, because a random ETag can end like a coding.
    .flatMap((one) => [one, one.replace(/-(?:gzip|zstd|br)(?="$)/, '')])
    .some((one) => ['*', etag, etag.slice(1, -1)].includes(one));

function textOf(body: unknown): string {
  if (!Buffer.isBuffer(body) || body.length === 0) throw new ProblemError('malformed-json', 'the body is missing');
  const { maxLevels, maxValues } = SETUP_BODY;
  const text = body.toString();
  let [levels, values] = [0, 1];
  for (const [sign] of text.matchAll(/"(?:[^"\\]|\\.)*"?|[[\]{},]/g)) {
    const opens = sign === '[' || sign === '{';
    levels += opens ? 1 : sign === ']' || sign === '}' ? -1 : 0;
    if (opens || sign === ',') values++;
    if (levels > maxLevels) throw invalid('', `the body can have at most ${maxLevels} levels`);
    if (values > maxValues) throw invalid('', `the body can have at most ${maxValues} values`);
  }
  return text;
}

/** As a file is read, so that long numbers keep their digits. */
function definitionIn(body: unknown): Definition {
  try {
    const entry = objectIn(withoutNullFields(JSON.parse(JSON.stringify(jsonIn(textOf(body))))));
    if (entry === null) throw invalid('', 'the entry must be an object in { }');
    return entry;
  } catch (error) {
    throw error instanceof FileError ? new ProblemError('malformed-json', error.message.slice(0, 1_000)) : error;
  }
}

function secretsIn(body: unknown): unknown {
  const text = textOf(body);
  try {
    return JSON.parse(text);
  } catch {
    // The message of the parser would quote a secret.
    throw notJson(Buffer.from(text));
  }
}
