// The checker finds every kind of error, and none in histories of a correct service.
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import type { Attempt } from '../../../chaos/journal/attempt.ts';
import { check } from '../../../chaos/check/checker.ts';
import { type Copy, joinShards } from '../../../chaos/check/copy.ts';
import { type Findings, type FindingKind, renderFindings } from '../../../chaos/check/findings.ts';
import { asWebhook, digestOfBody, webhookOf } from '../../../chaos/journal/webhooks.ts';

const digestHex = (content: string): string =>
  createHash('sha256').update('string\n').update(content).digest('hex').slice(0, 40);

const [APPLE, PEAR] = ['1700000000000-0-0', '1700000000000-1-0'];
const saved = (id: string, replayed = false): Attempt['outcome'] => ({ kind: 'saved', id, replayed });
const duplicate = (id: string): Attempt['outcome'] => ({ kind: 'duplicate', id });
const TIMEOUT: Attempt['outcome'] = { kind: 'unknown', why: 'timeout' };
const REUSED: Attempt['outcome'] = { kind: 'refused', status: 422, code: 'idempotency-key-reused' };

/** Requests of the same round are concurrent. Plum is stored, and fig is not. */
const CORRECT: readonly [round: number, content: string, key: string | null, outcome: Attempt['outcome']][] = [
  [0, 'apple', 'key-1', saved(APPLE)],
  [1, 'apple', 'key-1', saved(APPLE, true)],
  [1, 'apple', 'key-2', duplicate(APPLE)],
  [1, 'apple', null, duplicate(APPLE)],
  [2, 'pear', null, duplicate(PEAR)],
  [2, 'pear', null, saved(PEAR)],
  [3, 'plum', null, { kind: 'unknown', why: '504' }],
  [4, 'fig', 'key-3', TIMEOUT],
];

/** The journal of the clients, with the data of three nodes and the listing, which a test can change. */
function example() {
  const attempts = CORRECT.map(([round, content, idempotencyKey, outcome], n): Attempt => {
    const times = { sentAtMs: 10 * round, answeredAtMs: 10 * round + 5 };
    return { n, client: n, content, idempotencyKey, outcome, ...times };
  });
  const items = Object.entries({ apple: APPLE, pear: PEAR, plum: '1700000000000-2-0' });
  const copies = ['a:1', 'b:2', 'c:3'].map((node) => ({
    node,
    entries: items.map(([content, id]) => ({ id, content, rest: 'k=s' })),
    index: new Map(items.map(([content, id]) => [digestHex(content), id])),
    indexedTwice: [] as string[],
    counts: new Map([['0.saved', items.length]]),
    expired: new Map<string, string>(),
  }));
  return { attempts, copies, listing: { items: items.map(([content, id]) => ({ id, content })) } };
}
type MutableHistory = ReturnType<typeof example>;

test('a webhook must have the bytes that were sent', () => {
  const content = asWebhook(1, 2);
  const { body } = webhookOf(content);
  const alteredWith = (stored: Buffer) =>
    check({ attempts: [], copies: [], listing: { items: [{ id: APPLE, content, body: digestOfBody(stored) }] } }).counts
      .altered;
  // Without its byte order mark.
  expect([alteredWith(body), alteredWith(body.subarray(3))]).toEqual([0, 1]);
});

test('an item whose content has expired can be in the index only', () => {
  const history = example();
  for (const copy of history.copies) {
    copy.index.set('ab'.repeat(20), '1600000000000-1-0');
    copy.counts.set('0.saved', copy.entries.length + 1);
    copy.expired.set('0', '1600000000000-1');
  }
  expect(kindsOf(check(history))).toEqual([]);
});

function kindsOf(findings: Findings): FindingKind[] {
  const counts = Object.entries(findings.counts) as [FindingKind, number][];
  return counts.filter(([, count]) => count > 0).map(([kind]) => kind);
}

/** Replaces the response of an attempt. */
function answer(history: MutableHistory, n: number, outcome: Attempt['outcome']): void {
  history.attempts[n] = { ...history.attempts[n]!, outcome };
}

function removeContent({ copies, listing }: MutableHistory, content: string): void {
  for (const copy of copies) {
    copy.entries = copy.entries.filter((entry) => entry.content !== content);
    copy.index.delete(digestHex(content));
    copy.counts.set('0.saved', copy.entries.length);
  }
  listing.items = listing.items.filter((item) => item.content !== content);
}

function addEntry({ copies, listing }: MutableHistory, id: string, content: string): void {
  for (const copy of copies) {
    copy.entries.push({ id, content, rest: '' });
    copy.index.set(digestHex(content), id);
    copy.counts.set('0.saved', copy.entries.length);
  }
  listing.items.push({ id, content });
}

test('a correct history has no findings, whatever outcomes are unknown', () => {
  const findings = check(example());
  expect(kindsOf(findings)).toEqual([]);
  expect(findings.clean).toBe(true);
  expect(findings.totals).toEqual({
    attempts: 8,
    versions: 0,
    contents: 4,
    comparedBodies: 0,
    saved: 2,
    replayed: 1,
    duplicates: 3,
    held: 0,
    refused: {},
    unknown: { '504': 1, timeout: 1 },
    stored: { 'a:1': 3, 'b:2': 3, 'c:3': 3, listing: 3 },
  });
});

test('items with an unknown outcome can be stored or not', () => {
  const history = example();
  removeContent(history, 'plum');
  expect(kindsOf(check(history))).toEqual([]);
  addEntry(history, '9-9-9', 'fig');
  expect(kindsOf(check(history))).toEqual([]);
});

/** Changes every copy. */
const all = (change: (copy: MutableHistory['copies'][number]) => unknown) => (h: MutableHistory) =>
  h.copies.forEach(change);

test.each<[string, (history: MutableHistory) => void, FindingKind[]]>([
  ['a missing acknowledged content', (h) => removeContent(h, 'apple'), ['lost', 'falseDuplicate']],
  ['one that is absent from the listing alone', (h) => h.listing.items.shift(), ['lost', 'differingNodes']],
  [
    'one that is absent from one node alone',
    ({ copies: [, copy] }) => {
      copy!.entries.shift();
      copy!.index.delete(digestHex('apple'));
      copy!.counts.set('0.saved', 2);
    },
    ['lost', 'differingNodes'],
  ],
  [
    'one for which there was only a 409',
    (h) => {
      answer(h, 4, TIMEOUT);
      answer(h, 5, duplicate(PEAR));
      removeContent(h, 'pear');
    },
    ['lost', 'falseDuplicate'],
  ],
  ['a content that is stored twice', (h) => addEntry(h, '9-9-9', 'apple'), ['duplicate', 'indexFault']],
  ['two 201 with different ids', (h) => answer(h, 2, saved('9-9-9')), ['duplicate']],
  ['a 201 with an id that is not stored', (h) => answer(h, 5, saved('9-9-9')), ['duplicate']],
  ['a 409 with the id of another item', (h) => answer(h, 2, duplicate(PEAR)), ['falseDuplicate']],
  ['a replay for another sender', (h) => answer(h, 2, saved(APPLE, true)), ['wrongReplay']],
  ['one save reported as new twice', (h) => answer(h, 1, saved(APPLE)), ['wrongReplay']],
  ['a replay with another id', (h) => answer(h, 1, saved('9-9-9', true)), ['duplicate', 'wrongReplay']],
  ['a key refused as used before, and it was not', (h) => answer(h, 2, REUSED), ['wrongReplay']],
  ['a 409 to the key that saved it', (h) => answer(h, 1, duplicate(APPLE)), ['selfDuplicate']],
  [
    'a 409 although no other sender had posted it',
    (h) => {
      answer(h, 0, duplicate(APPLE));
      answer(h, 1, TIMEOUT);
    },
    ['selfDuplicate'],
  ],
  ['a content that was never posted', (h) => addEntry(h, '9-9-9', 'quince'), ['phantom']],
  ['an item without an index entry', all(({ index }) => index.delete(digestHex('pear'))), ['indexFault']],
  ['an index entry without an item', all(({ index }) => index.set('ab'.repeat(20), '9-9-9')), ['indexFault']],
  ['an index entry of another content', all(({ index }) => index.set(digestHex('quince'), APPLE)), ['indexFault']],
  ['a digest in two buckets', all((copy) => (copy.indexedTwice = ['ab'])), ['indexFault']],
  ['counts that do not add up', all(({ counts }) => counts.set('0.saved', 9)), ['indexFault']],
  ['a node with other counts', (h) => h.copies[2]!.counts.set('0.duplicates', 9), ['differingNodes']],
  [
    'a node with other fields',
    ({ copies: [, , copy] }) => (copy!.entries = copy!.entries.map((entry) => ({ ...entry, rest: '' }))),
    ['differingNodes'],
  ],
])('%s is found', (_name, spoil, kinds) => {
  const history = example();
  spoil(history);
  const findings = check(history);
  expect(kindsOf(findings).toSorted(), renderFindings(findings)).toEqual(kinds.toSorted());
  expect(findings.clean).toBe(false);
});

/** The copies of two shards. Every node has only the items of its shard. */
function split({ copies }: MutableHistory): [Copy[], Copy[]] {
  const nodesOf = (shard: number): Copy[] =>
    copies.map((copy) => {
      const entries = copy.entries.filter((_, i) => i % 2 === shard);
      const index = new Map(entries.map(({ id, content }) => [digestHex(content), id]));
      return { ...copy, entries, index, counts: new Map([[`${shard}.saved`, entries.length]]) };
    });
  return [nodesOf(0), nodesOf(1)];
}

test('each item must be on every node of its shard, and on no other shard', () => {
  const history = example();
  const [first, second] = split(history);
  expect(kindsOf(check({ ...history, copies: joinShards([first, second]) }))).toEqual([]);
  const onWrongShard = first.map((copy) => ({ ...copy, entries: [...copy.entries, second[0]!.entries[0]!] }));
  expect(kindsOf(check({ ...history, copies: joinShards([onWrongShard, second]) }))).toContain('duplicate');
  const lagging = second.with(2, { ...second[2]!, entries: [], index: new Map() });
  const kinds = kindsOf(check({ ...history, copies: joinShards([first, lagging]) }));
  expect(kinds).toEqual(expect.arrayContaining(['lost', 'differingNodes']));
});
