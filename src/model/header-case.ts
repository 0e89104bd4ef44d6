// Remembers how a sender spelled the names of its headers. Some handlers, such as those behind AWS API Gateway, depend on it.

/** Most senders write `Content-Type`, so only the other names need memory. */
const capitalized = (name: string): string => name.replaceAll(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase());

/** For `Original.spelling`. Undefined if all names are in lower case, as in HTTP/2. */
export function spellingOf(names: readonly string[]): string[] | undefined {
  // nginx writes `Host` itself, whatever the sender did.
  if (names.every((name) => name === name.toLowerCase() || name === 'Host')) return undefined;
  return [...new Set(names.filter((name) => name !== capitalized(name.toLowerCase())))];
}

/** The name as the sender wrote it. `name` is in lower case. */
export const spelled = (name: string, spelling: readonly string[] | undefined): string =>
  spelling === undefined ? name : (spelling.find((one) => one.toLowerCase() === name) ?? capitalized(name));
