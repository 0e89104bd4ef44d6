// Recognises headers and query parameters that carry credentials. They are never stored.

const WORDS =
  /-(?:tokens?|secret|password|passwd|passphrase|pwd|pass|auth|authorization|authentication|credentials?|jwt|assertion|cookie|(?:api|auth|access)(?:key|token))-/;
/** Not every name with `key`: `Idempotency-Key` and `X-Event-Key` describe the event. */
const KEYS =
  /^-(?:x-)?key-$|-(?:api|access|private|functions|subscription|sas|app|application|client|license|shared|webhook)-key-/;

/** Each webhook has about the same twenty names. */
const known = new Map<string, boolean>();
const MAX_KNOWN_NAMES = 1_000;

/** Also for `accessToken` and `access_token`. */
export function isCredentialName(name: string): boolean {
  const isCredential = known.get(name) ?? hasCredentialWord(name);
  if (known.size < MAX_KNOWN_NAMES && name.length <= 100) known.set(name, isCredential);
  return isCredential;
}

function hasCredentialWord(name: string): boolean {
  const words = name
    .replaceAll(/([a-z])([A-Z])/g, '$1-$2')
    .replaceAll(/[^a-z0-9]/gi, '-')
    .toLowerCase();
  return WORDS.test(`-${words}-`) || KEYS.test(`-${words}-`);
}
