// Who is signed in, and the client that speaks for them. The key goes only into a header: there is no
// cookie, so no other website can act in their name.
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { type Access, ItemsClient, ProblemError, UnreachableError } from '../../client/index.ts';
import { randomKey } from '../../client/send.ts';
import { sentence } from './format.ts';
import { ROOT, SERVICE_URL, SPACE } from './root.ts';

export type Session = {
  readonly client: ItemsClient;
  /** Returns responses as text, because parsing would round long numbers. */
  readonly textClient: ItemsClient;
  readonly access: Access;
};

/** Deployments below two paths of one host share the storage. */
const KEY = `items-api-key${ROOT}`;
/** It is stored, because a message would not reach a tab that sleeps or shows another page. */
const LAST_SIGN_OUT = `items-last-sign-out${ROOT}`;
/** Sent when the service no longer accepts the key. */
export const KEY_REJECTED = 'key-rejected';

export const SessionContext = createContext<Session | null>(null);
export const useSession = (): Session => useContext(SessionContext)!;

/** Browsers that block storage throw on each access. The key then lasts until the page is loaded again. */
export function withStorage<T>(use: () => T): T | null {
  try {
    return use();
  } catch {
    return null;
  }
}

/** Forgets the key of this tab if somebody has signed out since it last looked. Returns whether that is so. */
export const followSignOut = (): boolean =>
  withStorage(() => {
    const last = localStorage.getItem(LAST_SIGN_OUT);
    if (last === null || last === sessionStorage.getItem(LAST_SIGN_OUT)) return false;
    sessionStorage.removeItem(KEY);
    sessionStorage.setItem(LAST_SIGN_OUT, last);
    return true;
  }) === true;

export function storedKey(): string | null {
  followSignOut();
  return withStorage(() => sessionStorage.getItem(KEY) ?? localStorage.getItem(KEY));
}

export function storeKey(key: string, isLasting: boolean): void {
  followSignOut();
  withStorage(() => (isLasting ? localStorage : sessionStorage).setItem(KEY, key));
}

export function forgetKey(): void {
  withStorage(() => [sessionStorage, localStorage].map((storage) => storage.removeItem(KEY)));
}

export function signOutOtherTabs(): void {
  withStorage(() => localStorage.setItem(LAST_SIGN_OUT, randomKey()));
}

/** Not the 401 of a proxy, which says nothing about the key. */
export const isUnauthorized = (error: unknown): boolean =>
  error instanceof ProblemError && error.code === 'unauthorized';

/** The response to a change was lost, or the service failed in the middle. Any other error is a refusal. */
export const isOutcomeUnknown = (error: unknown): boolean =>
  error instanceof UnreachableError || (error instanceof ProblemError && error.status >= 500);

/** In the space of the URL, or else in that of the API key. */
export async function openSession(apiKey: string | null): Promise<Session> {
  try {
    return await openIn(SPACE ?? undefined, apiKey);
  } catch (error) {
    if (SPACE === null || !(error instanceof ProblemError) || ![403, 422].includes(error.status)) throw error;
    return await openIn(undefined, apiKey);
  }
}

async function openIn(space: string | undefined, apiKey: string | null): Promise<Session> {
  // Views ask again by themselves, and a person decides whether to repeat an action.
  const options = {
    baseUrl: SERVICE_URL,
    space,
    retry: false,
    // A proxy with a password of its own needs Authorization.
    apiKeyHeader: 'x-api-key',
    ...(apiKey !== null && { apiKey }),
  } as const;
  const client = new ItemsClient(options);
  const textClient = new ItemsClient({ ...options, parse: (text) => text });
  return { client, textClient, access: await client.access() };
}

export function messageOf(error: unknown): string {
  if (error instanceof UnreachableError) return 'The service does not respond.';
  if (error instanceof ProblemError && error.status === 401 && !isUnauthorized(error))
    return 'A proxy in front of the service asks for its own login. Load the page again.';
  const text = error instanceof Error ? error.message : String(error);
  const details = error instanceof ProblemError ? error.errors.map(({ detail }) => detail) : [];
  return sentence([...new Set([text, ...details])].join(': '));
}

/** For the error of a change. `what` completes "It is not known". */
export const failureOf = (error: unknown, what = 'whether this was done'): string =>
  isOutcomeUnknown(error) ? `${messageOf(error)} It is not known ${what}.` : messageOf(error);
