// The limits of a new API key. A further key of a client inherits them, so that a rotation gives nobody more rights.
import { FileError } from '../../lib/json-file/json-file.ts';
import { createKey, fullNameOf, isLiveAt, type KeyFile, type KeyRecord, OWN_SCOPE } from './key-file.ts';

const DEFAULT_SCOPES = ['items:write', OWN_SCOPE];

/** Undefined where the command names none. */
type NamedLimits = {
  readonly space: string | undefined;
  readonly scopes: readonly string[] | undefined;
  readonly subscriptions: readonly string[] | undefined;
  readonly lifetimeMs: number | undefined;
};

/** The client's newest key, and a valid one if it has any. Throws `FileError` if it is not clear which client is meant. */
export function modelFor(
  { keys }: KeyFile,
  client: string,
  space: string | undefined,
  now: Date,
): KeyRecord | undefined {
  const own = keys.filter((key) => key.client === client && (space === undefined || key.space === space));
  const clients = [...new Set(own.map(fullNameOf))];
  if (clients.length > 1) {
    throw new FileError(
      `${clients.join(' and ')} are different clients: add --space, or --no-inherit and all limits for a key without a space`,
    );
  }
  return own.findLast(isLiveAt(now.getTime())) ?? own.at(-1);
}

export function limitsOf(named: NamedLimits, model: KeyRecord | undefined, now: Date) {
  const lifetimeMs = named.lifetimeMs ?? (model?.expiresAt ? lifetimeOf(model.createdAt, model.expiresAt) : null);
  return {
    space: named.space ?? model?.space,
    scopes: named.scopes ?? model?.scopes ?? DEFAULT_SCOPES,
    subscriptions: named.subscriptions ?? model?.subscriptions,
    expiresAt: lifetimeMs === null ? null : new Date(now.getTime() + lifetimeMs),
  };
}

type Rotation = Pick<NamedLimits, 'space' | 'lifetimeMs'> & { readonly client: string; readonly overlapMs: number };

/** Adds a key with all limits of the client's key, which ends after the overlap at the latest. An empty `space` is the default one. Throws `FileError`. */
export function rotateKey({ keys }: KeyFile, { client, space, overlapMs, lifetimeMs }: Rotation, now: Date) {
  const own = keys.filter((key) => key.client === client && (space === undefined || (key.space ?? '') === space));
  const clients = [...new Set(own.map(fullNameOf))];
  if (clients.length > 1)
    throw new FileError(`${clients.join(' and ')} are different clients: add --space NAME, or --space ""`);
  const live = own.filter(isLiveAt(now.getTime()));
  const model = live[0] ?? own.at(-1);
  if (model === undefined) throw new FileError(`${client} has no API key${space ? ` in ${space}` : ''}: create one`);
  if (live.length > 1)
    throw new FileError(`${clients[0]} has the valid keys ${live.map(({ id }) => id).join(' and ')}: first revoke one`);
  const endMs = Math.min(now.getTime() + overlapMs, model.expiresAt === null ? Infinity : Date.parse(model.expiresAt));
  const old = { ...model, expiresAt: new Date(endMs).toISOString() };
  // Keys that have ended would pile up. The one that is replaced stays for now, so that its rejections name the client.
  const others = keys.filter((key) => key === model || !own.includes(key));
  const limits = limitsOf({ space: undefined, scopes: undefined, subscriptions: undefined, lifetimeMs }, model, now);
  const file = { version: 1 as const, keys: others.map((key) => (key === model ? old : key)) };
  return { ...createKey(file, { client, ...limits, expectEvery: model.expectEvery }, now), old };
}

function lifetimeOf(createdAt: string, expiresAt: string): number {
  const lifetimeMs = Date.parse(expiresAt) - Date.parse(createdAt);
  if (lifetimeMs > 0) return lifetimeMs;
  throw new FileError("the client's newest key expires before it was created: add --expires-days");
}
