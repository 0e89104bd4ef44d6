// Why rejected webhooks were not kept, for the command and the console.

const TEXTS: Readonly<Record<string, string>> = {
  'no-room': 'did not fit into the quota for rejected webhooks',
  'too-large': 'exceeded the size limit',
  overloaded: 'came faster than Redis could take them',
  'no-signature': 'had no signature, a malformed one, or an old time',
  password: 'had a wrong password or token, which is never stored',
  'always-new': 'would be saved twice if the sender retries, because "dedupKey" is "delivery"',
};

/** Follows their number. */
export const notKeptText = (reason: string): string => TEXTS[reason] ?? `for the reason ${reason}`;
