// Compares log, index and counts of each node.
import { hash } from 'node:crypto';
import { dedupKeyIn, isJson } from '../journal/content-form.ts';
import { isWebhook, sourceOf } from '../journal/webhooks.ts';
import type { FactBook } from './content-facts.ts';
import type { Copy } from './copy.ts';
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

/** Finds entries without an index entry, index entries without an item, and wrong counts. */
export function checkIndexes(copies: readonly Copy[], book: FactBook, found: FindingList): void {
  const fitting = copies.map(() => 0);
  const keys = new Map(copies.flatMap(({ entries }) => entries.map(({ id, dedupKey }) => [id, dedupKey])));
  for (const facts of book) {
    if (!facts.isStored) continue;
    const { content } = facts;
    const digest = digestOf(content);
    copies.forEach(({ node, index }, place) => {
      for (const id of facts.idsAt(place)) {
        const key = keys.get(id);
        const named = index.get(key === undefined ? digest : digestOf(content, key));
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
    const { content, dedupKey } = contents.get(id) ?? {};
    if (content === undefined && hasExpired(id)) left++;
    else if (content === undefined) {
      found.add('indexFault', () => ({ what: `${node} leads from ${digest} to ${id}, which is not in the log` }));
    } else if (digestOf(content, dedupKey) !== digest) {
      const what = `${node} leads from ${digest} to ${id}, which has another content`;
      found.add('indexFault', () => ({ what, content }));
    }
  }
  return left;
}

function total({ counts }: Copy, name: string): number {
  let sum = 0;
  for (const [key, value] of counts) if (key.endsWith(`.${name}`)) sum += value;
  return sum;
}
