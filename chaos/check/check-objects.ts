// The versions of each object must form one chain in the order of their requests, and its head must name the last one.
import type { Attempt } from '../journal/attempt.ts';
import { objectIn } from '../journal/content-form.ts';
import { digestOfObject } from './check-index.ts';
import type { Copy, Entry } from './copy.ts';
import type { FindingList } from './findings.ts';

/** Of the digest of an object, in hexadecimal digits. */
const FIELD_DIGITS = 24;

const inOrder = ({ id: a }: Entry, { id: b }: Entry): number => a.localeCompare(b, 'en', { numeric: true });

/** Returns how many versions the first node has. No version may have been erased. */
export function checkObjects(copies: readonly Copy[], attempts: Iterable<Attempt>, found: FindingList): number {
  const versions = copies[0]?.entries.filter(({ content }) => objectIn(content) !== null) ?? [];
  const chains = Map.groupBy(versions.toSorted(inOrder), ({ content }) => objectIn(content) ?? '');
  const times = timesOf(attempts);
  for (const chain of chains.values()) {
    let lastSentMs = -Infinity;
    for (const [i, { id, content, version }] of chain.entries()) {
      if (version?.number !== i + 1 || version.previousId !== chain[i - 1]?.id) {
        const what = `${id} is number ${version?.number} after ${version?.previousId}, and ${i + 1} in its log`;
        found.add('brokenChain', () => ({ what, content }));
      }
      const { sentMs = -Infinity, savedMs = Infinity } = times.get(content) ?? {};
      if (savedMs < lastSentMs)
        found.add('brokenChain', () => ({ what: `${id} follows a version that was sent after its 201`, content }));
      lastSentMs = Math.max(lastSentMs, sentMs);
    }
  }
  const wanted = new Map([...chains].map(([key, { length }]) => [fieldOf(key), String(length)]));
  for (const { node, heads = new Map<string, string>() } of copies) {
    for (const field of new Set([...wanted.keys(), ...heads.keys()])) {
      const [head, right] = [heads.get(field), wanted.get(field)];
      if (head !== right) found.add('brokenChain', () => ({ what: `${node} has the head ${head}, and not ${right}` }));
    }
  }
  return versions.length;
}

const fieldOf = (key: string): string => digestOfObject(key).slice(0, FIELD_DIGITS);

/** When each version was first sent, and first acknowledged. */
function timesOf(attempts: Iterable<Attempt>): Map<string, { sentMs: number; savedMs: number }> {
  const times = new Map<string, { sentMs: number; savedMs: number }>();
  for (const { content, sentAtMs, answeredAtMs, outcome } of attempts) {
    if (objectIn(content) === null) continue;
    const own = times.get(content) ?? { sentMs: sentAtMs, savedMs: Infinity };
    if (outcome.kind === 'saved') own.savedMs = Math.min(own.savedMs, answeredAtMs ?? Infinity);
    times.set(content, own);
  }
  return times;
}
