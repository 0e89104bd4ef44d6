// Compares log, index and counts of each node.
import { hash } from 'node:crypto';
import { dedupKeyIn, isJson, objectIn } from '../journal/content-form.ts';
import { isWebhook, sourceOf } from '../journal/webhooks.ts';
import type { FactBook } from './content-facts.ts';
import type { Copy, Entry } from './copy.ts';
import type { FindingList } from './findings.ts';

const DIGEST_BYTES = 20;

/**
 * The digest of a content in the index: the first 20 bytes of the SHA-256 of the word "string", a line feed and the
 * text; or of "json" and the canonical form; or of "key", the source and the deduplication key. Implemented a second
 * time on purpose, so that the checker also finds errors in the digests of the service.
 */
export function digestOf(content: string, dedupKey = dedupKeyIn(content)): string {
  const text = isJson(content) ? content : `string\n${content}`;
  const source = isWebhook(content) ? sourceOf(content) : 'anonymous';
  return hash('sha256', dedupKey === null ? text : `key\n${source}\n${dedupKey}`, 'hex').slice(0, DIGEST_BYTES * 2);
}

const hexOf = (text: string, bytes: number): string => hash('sha256', text, 'hex').slice(0, 2 * bytes);

/** 12 bytes for the source and the key, and 4 each for the space and the source. */
export const digestOfObject = (key: string): string =>
  hexOf(`object\nanonymous\n${key}`, 12) + hexOf('space\n', 4) + hexOf('source\nanonymous', 4);

/** That of a version has its object, its number added to the bytes 3 to 6 of that, and 10 bytes for its content. */
function digestOfEntry({ content, dedupKey, version }: Entry): string {
  if (version === undefined) return digestOf(content, dedupKey);
  const object = digestOfObject(objectIn(content) ?? '');
  const sum = (Number.parseInt(object.slice(4, 12), 16) + version.number) % 2 ** 32;
  return object.slice(0, 4) + sum.toString(16).padStart(8, '0') + object.slice(4) + digestOf(content).slice(0, 20);
}

const hasOwnDigest = ({ dedupKey, version }: Entry): boolean => dedupKey !== undefined || version !== undefined;

/** Finds entries without an index entry, index entries without an item, and wrong counts. */
export function checkIndexes(copies: readonly Copy[], book: FactBook, found: FindingList): void {
  const fitting = copies.map(() => 0);
  const special = new Map(copies.flatMap(({ entries }) => entries.filter(hasOwnDigest).map((one) => [one.id, one])));
  for (const facts of book) {
    if (!facts.isStored) continue;
    const { content } = facts;
    const digest = digestOf(content);
    copies.forEach(({ node, index }, place) => {
      for (const id of facts.idsAt(place)) {
        const entry = special.get(id);
        const named = index.get(entry === undefined ? digest : digestOfEntry({ ...entry, content }));
        if (id === named) fitting[place] = (fitting[place] ?? 0) + 1;
        else {
          const what = `${node} has ${id} in the log and ${named ?? 'nothing'} in the index`;
          found.add('indexFault', () => ({ what, content }));
        }
      }
    });
  }
  copies.forEach((copy, place) => {
    const { node, index, indexedTwice, entries } = copy;
    for (const digest of indexedTwice) {
      found.add('indexFault', () => ({ what: `${node} has the digest ${digest} in two places of the index` }));
    }
    // Rare, and as slow as everything above.
    const expired = fitting[place] === index.size ? 0 : findMisleading(copy, found);
    const counted = total(copy, 'saved') - total(copy, 'deleted');
    if (counted !== entries.length + expired) {
      found.add('indexFault', () => ({ what: `${node} counts ${counted} items, its logs have ${entries.length}` }));
    }
  });
}

/** Returns how many entries lead to items whose content has expired, which are only in the index. */
function findMisleading({ node, index, entries, expired }: Copy, found: FindingList): number {
  let left = 0;
  const hasExpired = (id: string): boolean => {
    const [ms, , partition = ''] = id.split('-');
    return Number(ms) <= Number.parseInt(expired.get(partition) ?? '-1', 10);
  };
  const contents = new Map(entries.map((entry) => [entry.id, entry]));
  for (const [digest, id] of index) {
    const entry = contents.get(id);
    if (entry === undefined && hasExpired(id)) left++;
    else if (entry === undefined) {
      found.add('indexFault', () => ({ what: `${node} leads from ${digest} to ${id}, which is not in the log` }));
    } else if (digestOfEntry(entry) !== digest) {
      const what = `${node} leads from ${digest} to ${id}, which has another content`;
      found.add('indexFault', () => ({ what, content: entry.content }));
    }
  }
  return left;
}

function total({ counts }: Copy, name: string): number {
  let sum = 0;
  for (const [key, value] of counts) if (key.endsWith(`.${name}`)) sum += value;
  return sum;
}
