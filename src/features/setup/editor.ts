// Makes changes of the configuration. Each is decided on the newest entries, and stored only if no other change came in between.
import { createHmac, randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { clientName } from '../auth/key-file.ts';
import { FileError } from '../../lib/json-file/json-file.ts';
import { ServiceFailure } from '../../model/errors.ts';
import { retryUntil } from '../../model/retry.ts';
import { judge, type Surroundings } from './entry-rules.ts';
import { type ForgetAfterDeps, formerEventsWarnings, judgeForgetAfter } from './forget-after.ts';
import { type NewSecrets, type NextSecrets, secretsForEntry, secretsWith } from './next-secrets.ts';
import { LOST_KEY, type OpenEntry, openEntry, readEntry } from './open-entry.ts';
import { invalid, refusalFrom, SetupRefusal } from './refusal.ts';
import { isEncryptedWith, encryptSecrets } from './encryption.ts';
import { effectsOn, type SourceContents } from './source-effects.ts';
import {
  type Change,
  type Definition,
  definitionOf,
  fieldOf,
  hasSecrets,
  type Kind,
  MAX_DELETED,
  NO_SECRETS,
  type SetupStore,
  stateOfSecrets,
  storedDefinition,
  type StoredEntry,
} from './stored-entry.ts';
import { type EntryView, etagOf, storedView } from './view.ts';
import { subscriptionDeletionWarnings } from './warnings.ts';

export type EditorDeps = Surroundings &
  ForgetAfterDeps &
  SourceContents & {
    readonly store: SetupStore;
    /** Of all sources. Null if they cannot be counted now. */
    readonly heldWebhooks: () => Promise<number | null>;
    /** Why there is no key, and what to do. */
    readonly whyNoKey: () => string;
    /** How long to repeat a change that cannot be confirmed. */
    readonly deadlineMs: number;
    /** How long other instances need to notice a change. */
    readonly spreadMs: number;
    /** Called after each confirmed change. Never rejects. */
    readonly stored: () => Promise<void>;
  };

export type Author = { readonly by: string; readonly keyId: string | null };
export type ChangeRequest = Author & {
  readonly kind: Kind;
  readonly name: string;
  /** The same for its retries. */
  readonly token: string;
  readonly isDryRun: boolean;
  /** Whether it may be stored although a file has its name, and wins. */
  readonly isBehindFile: boolean;
  /** Whether a subscription may be deleted with events that it has not delivered. */
  readonly acceptsLoss?: boolean;
  /** Whether its author may erase items. */
  readonly mayErase: boolean;
  /** Whether the conditions of the request hold for this ETag; null if there is no entry. */
  readonly accepts: (etag: string | null) => boolean;
};

export type ChangeResult = EntryView & {
  readonly outcome: 'created' | 'changed' | 'unchanged' | 'deleted';
  readonly dryRun: boolean;
  readonly warnings: readonly string[];
  readonly generatedSecret: string | null;
};

type Plan<T> = { readonly records: readonly StoredEntry[]; readonly result: T };
type Stamp = Pick<StoredEntry, 'revision' | 'atMs' | 'by' | 'token'>;

/** Later, a request with the same token is a new one, and learns no generated secret. */
const RETRY_WINDOW_MS = 600_000;

const randomId = (): string => randomBytes(12).toString('base64url');

/** All methods throw `SetupRefusal` and `ServiceFailure`. After the latter, the change may have been made. */
export class SetupEditor {
  readonly #deps: EditorDeps;

  constructor(deps: EditorDeps) {
    this.#deps = deps;
  }

  put(request: ChangeRequest, entry: Definition): Promise<ChangeResult> {
    const { kind, name } = request;
    const [mistake] = clientName.safeParse(name).error?.issues ?? [];
    if (mistake !== undefined) throw invalid('', `the name ${mistake.message}`);
    return this.#changeOne(request, ['entry', entry], (present, stamp) => {
      if (present?.secrets === null && hasSecrets(present.record.secrets)) {
        const isSame = isDeepStrictEqual(definitionOf(present.record), entry);
        if (isSame) return { records: [], result: resultOf(present, 'unchanged', []) };
        throw new SetupRefusal('setup-key-missing', `The stored secrets cannot be decrypted. ${LOST_KEY}`);
      }
      const next = secretsForEntry({ kind, name, entry }, present?.record.entry, present?.secrets ?? NO_SECRETS);
      const action = present ? 'changed' : 'created';
      return this.#plan({ kind, name, ...storedDefinition(entry), ...stamp, action }, next, request);
    });
  }

  setSecrets(request: ChangeRequest, given: NewSecrets): Promise<ChangeResult> {
    return this.#changeOne(request, ['secrets', given], (present, stamp) => {
      const { record, secrets } = existing(present, request);
      const next = secretsWith(given, record, secrets ?? NO_SECRETS);
      if (secrets === null) next.warnings.push(...lostWith(record, next));
      return this.#plan({ ...record, ...stamp, action: 'secrets' }, next, request);
    });
  }

  async delete(request: ChangeRequest): Promise<ChangeResult> {
    const { kind, name } = request;
    const { known, inFile, deliveries } = this.#deps;
    const result = await this.#changeOne(request, ['delete'], async (present, stamp) => {
      const { record, source, subscription } = existing(present, request);
      let warnings: string[] = [];
      if (kind === 'subscriptions' && !inFile(kind).has(name)) {
        const state = await deliveries.state(name);
        const open = state === null ? 0 : state.unread + state.leased + state.waiting + state.parked;
        if (open > 0 && request.acceptsLoss !== true && !request.isDryRun) throw stillDelivering(open);
        warnings = subscriptionDeletionWarnings(subscription, state);
      } else if (source !== undefined && !inFile(kind).has(name))
        warnings = [...(await effectsOn(source, undefined, this.#deps)), ...formerEventsWarnings(source)];
      const gone: StoredEntry = { ...record, ...stamp, action: 'deleted', sealed: '', isGenerated: false };
      return { records: [gone], result: resultOf({ record: gone, problem: null }, 'deleted', warnings) };
    });
    if (kind === 'sources' || request.isDryRun) return result;
    // An instance that still knows the subscription would begin it again.
    await sleep(this.#deps.spreadMs);
    if (known.find(kind, name) === undefined && !inFile(kind).has(name)) await deliveries.remove(name);
    return result;
  }

  /** Encrypts with the last key what another one has encrypted. ETags stay. */
  async rekey(author: Author): Promise<{ readonly rekeyed: number; readonly locked: readonly string[] }> {
    const rekeyed = new Set<string>();
    const locked = await this.#commit(author, false, () => {
      const key = this.#key;
      const { entries } = this.#deps.known;
      const records = entries.flatMap(({ record, secrets }) =>
        secrets === null || isEncryptedWith(key, record.sealed)
          ? []
          : { ...record, sealed: encryptSecrets(key, record, secrets) },
      );
      for (const record of records) rekeyed.add(fieldOf(record));
      const stuck = entries.filter(({ problem }) => problem?.code === 'secrets-locked');
      return { records, result: stuck.map(({ record }) => fieldOf(record)).toSorted() };
    });
    return { rekeyed: rekeyed.size, locked };
  }

  get #key(): Buffer {
    const key = this.#deps.known.keys.at(-1);
    if (key === undefined) throw new SetupRefusal('setup-key-missing', this.#deps.whyNoKey());
    return key;
  }

  async #changeOne(
    request: ChangeRequest,
    what: readonly [route: string, body?: object],
    plan: (present: OpenEntry | undefined, stamp: Stamp) => Plan<ChangeResult> | Promise<Plan<ChangeResult>>,
  ): Promise<ChangeResult> {
    const { kind, name, isDryRun, by } = request;
    const { known, inFile, deliveries } = this.#deps;
    let warnings: readonly string[] = [];
    const result = await this.#commit(request, isDryRun, async () => {
      const [present, last] = [known.find(kind, name), known.lastRecord(kind, name)];
      const isReadOnly = inFile(kind).has(name) && !request.isBehindFile;
      if (isReadOnly && (what[0] !== 'delete' || last === undefined)) throw readOnly(request);
      // With the key, because a plain hash would let people guess the secrets in the body.
      const token = createHmac('sha256', this.#key)
        .update(JSON.stringify([request.token, what]))
        .digest('base64url');
      if (last?.token === token && Date.now() - last.atMs < RETRY_WINDOW_MS) {
        const outcome = last.action === 'created' || last.action === 'deleted' ? last.action : 'changed';
        return { records: [], result: resultOf(present ?? { record: last, problem: null }, outcome, warnings) };
      }
      if (isReadOnly && present === undefined) throw readOnly(request);
      if (!request.accepts(present ? etagOf(present.record) : null)) throw outdated(present);
      // Whatever the clocks of the instances say, because a catch-up keeps the later of two records.
      const atMs = Math.max(Date.now(), (last?.atMs ?? 0) + 1);
      const planned = await plan(present, { revision: randomId(), atMs, by, token });
      ({ warnings } = planned.result);
      if (!isDryRun) return planned;
      const etag = present ? etagOf(present.record) : null;
      return { ...planned, result: { ...planned.result, etag, dryRun: true, generatedSecret: null } };
    });
    const subscription = known.find(kind, name)?.subscription;
    // Before the response, because "now" must not skip what the other instances save next.
    if (subscription !== undefined && !isDryRun && !inFile(kind).has(name)) await deliveries.create(subscription);
    return result;
  }

  async #plan(
    draft: Omit<StoredEntry, 'sealed' | 'secrets' | 'isGenerated'>,
    { secrets, isGenerated, warnings }: NextSecrets,
    { mayErase }: ChangeRequest,
  ): Promise<Plan<ChangeResult>> {
    const { known, deliveries, sources } = this.#deps;
    const sealed = encryptSecrets(this.#key, draft, secrets);
    const record = { ...draft, sealed, secrets: stateOfSecrets(secrets), isGenerated };
    const [present, last] = [known.find(draft.kind, draft.name), known.lastRecord(draft.kind, draft.name)];
    if (present && isDeepStrictEqual([definitionOf(present.record), present.secrets], [definitionOf(draft), secrets]))
      return { records: [], result: resultOf(present, 'unchanged', []) };
    let next: OpenEntry;
    try {
      next = { record, secrets, ...readEntry(record, secrets, deliveries.supportsOrderKeys) };
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      throw refusalFrom(error.message, `${draft.kind}.${draft.name}`, draft.action === 'secrets');
    }
    const former = sources().get(draft.name) ?? present?.source ?? (last && openEntry(last, []).source);
    const all = [...warnings, ...(await judge(next, former, this.#deps))];
    if (present?.source && !this.#deps.inFile(draft.kind).has(draft.name))
      all.push(...(await effectsOn(present.source, next.source, this.#deps)));
    if (next.source) all.unshift(...(await judgeForgetAfter(present?.source, next.source, mayErase, this.#deps)));
    return { records: [record], result: resultOf(next, present ? 'changed' : 'created', all) };
  }

  /** Also a plan without records is committed, because what it has found may not be confirmed yet. */
  async #commit<T>(author: Author, isDryRun: boolean, plan: () => Plan<T> | Promise<Plan<T>>): Promise<T> {
    const { known, store, deadlineMs, stored } = this.#deps;
    const attempt = async (): Promise<T> => {
      await known.refresh();
      const { storeStamp, snapshot, isForgotten, deleted } = known;
      const { records, result } = await plan();
      if (isDryRun) return result;
      const base = storeStamp ?? '';
      const written = Object.fromEntries(records.map((record) => [fieldOf(record), JSON.stringify(record)]));
      const isConfirmed = await store.commit({
        base,
        stamp: records.length > 0 || isForgotten ? randomId() : base,
        records: { ...(isForgotten && snapshot.records), ...written },
        removed:
          records.length === 0
            ? []
            : deleted
                .slice(0, -MAX_DELETED)
                .map(fieldOf)
                .filter((field) => !(field in written)),
        changes: records.map((record) => changeOf(record, known.find(record.kind, record.name)?.record, author)),
      });
      if (!isConfirmed) throw new ServiceFailure('overloaded', 'other changes of the configuration came first');
      await known.refresh();
      await stored();
      return result;
    };
    return retryUntil(performance.now() + deadlineMs, attempt, (error) => error instanceof ServiceFailure);
  }
}

function resultOf(
  opened: Pick<OpenEntry, 'record' | 'problem'> & Partial<OpenEntry>,
  outcome: ChangeResult['outcome'],
  warnings: readonly string[],
): ChangeResult {
  const isShown = opened.record.isGenerated && outcome !== 'unchanged';
  const generatedSecret = (isShown ? opened.secrets?.secrets.at(-1) : null) ?? null;
  return { ...storedView(opened), outcome, dryRun: false, warnings, generatedSecret };
}

function changeOf(record: StoredEntry, before: StoredEntry | undefined, { by, keyId }: Author): Change {
  const { kind, name } = record;
  const action = record.revision === before?.revision ? 'rekeyed' : record.action;
  const after = action === 'deleted' ? null : definitionOf(record);
  return { atMs: Date.now(), by, keyId, kind, name, action, before: before ? definitionOf(before) : null, after };
}

/** What a locked entry had, and the new secrets do not replace. */
function lostWith({ secrets: had }: StoredEntry, { secrets }: NextSecrets): string[] {
  const has = stateOfSecrets(secrets);
  const lost = [
    ...(had.count > 0 && has.count === 0 ? ['the secret'] : []),
    ...(had.urlOrigin !== null && has.urlOrigin === null ? ['the URL'] : []),
    ...(had.hasAuthorization && !has.hasAuthorization ? ['the authorization'] : []),
    ...(had.hasClientSecret && !has.hasClientSecret ? ['the client secret'] : []),
    ...had.headerNames.filter((name) => !has.headerNames.includes(name)).map((name) => `the header ${name}`),
  ];
  return lost.length === 0 ? [] : [`What cannot be decrypted is discarded. Enter it again, too: ${lost.join(', ')}.`];
}

export const noEntry = (kind: Kind): SetupRefusal =>
  new SetupRefusal('not-found', `there is no ${kind.slice(0, -1)} with this name`);

function existing(present: OpenEntry | undefined, { kind }: ChangeRequest): OpenEntry {
  if (present === undefined) throw noEntry(kind);
  return present;
}

const readOnly = ({ kind, name }: ChangeRequest): SetupRefusal =>
  new SetupRefusal(
    'read-only-entry',
    `${name} is in the ${kind} file; change it there, choose another name, or move it with "items setup apply"`,
  );

const stillDelivering = (open: number): SetupRefusal =>
  new SetupRefusal(
    'subscription-in-use',
    `it has not delivered up to ${open} ${open === 1 ? 'event' : 'events'}; let it finish, or give them up with acceptLoss=true (--accept-loss)`,
  );

const outdated = (present: OpenEntry | undefined): SetupRefusal =>
  new SetupRefusal(
    'precondition-failed',
    present === undefined
      ? 'this source or subscription does not exist, or was deleted meanwhile'
      : `this name exists, and ${present.record.by} changed it at ${new Date(present.record.atMs).toISOString()}; read it again`,
  );
