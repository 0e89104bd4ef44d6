// The result for a duplicate whose original has left Redis. It must never hide an event that is not saved.
import { expect, test, vi } from 'vitest';
import { TooLate } from '../../../../src/lib/object-store/in-time.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import type { SaveCommand, SaveStore, SaveResult } from '../../../../src/model/ports.ts';
import { OldDigestSaves } from '../../../../src/features/old-digests/redis/old-digest-saves.ts';
import type { ArchivedItems } from '../../../../src/features/archive/redis/archived-items.ts';
import { ArchivedOriginals } from '../../../../src/features/archive/redis/archived-originals.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { webhook } from '../../../support/archive.ts';
import { command as post, singleShard } from '../../../support/open-store.ts';

const DUPLICATE = { kind: 'duplicate', item: null, position: { ms: 5, seq: 0, partition: 0 } };
const WITH_KEY = webhook(1);
const WITHOUT_KEY = webhook(1, { hasKey: false, source: 'shop' });
const TRIMMED = async () => [null, '5-0', '5-0'];
const EXPIRED = async () => ['5-0', null, '5-0'];
const AWAY = () => Promise.reject(new ServiceFailure('store-unavailable', 'cannot read the archive'));
const SLOW = () => Promise.reject(new ServiceFailure('store-unavailable', '', { cause: new TooLate('the archive') }));
const DOWN = () => Promise.reject(new Error('Connection is closed.'));

/** `marks` are `expired`, `trimmed` and `sealed`. The store finds a duplicate at first, and saves from then on. */
async function resultOf(
  command: SaveCommand,
  marks: () => Promise<unknown>,
  archived: () => Promise<unknown>,
  hasOldDigests = true,
) {
  const commit = vi.fn<() => Promise<unknown>>().mockResolvedValue([{ kind: 'saved' }]);
  commit.mockResolvedValueOnce([DUPLICATE]);
  const hmget = async (_key: string, ...names: string[]) => {
    const known = (await marks()) as unknown[];
    return names.map((name) => known[['expired', 'trimmed', 'sealed'].indexOf(name)] ?? null);
  };
  const shards = singleShard({ commands: { hmget } } as unknown as Shard, { prefix: '', partitions: 1, buckets: 8 });
  const archive = { item: archived, keys: async () => (await archived()) ?? [] } as unknown as ArchivedItems;
  const originals = new ArchivedOriginals({ commit } as unknown as SaveStore, shards, archive);
  const store = new OldDigestSaves(originals, { shards, archive, hasOldDigests: () => hasOldDigests });
  const [result] = (await store.commit([command])) as [SaveResult];
  return 'later' in result ? result.later : result;
}

test.each([
  ['trimmed', TRIMMED],
  ['expired', EXPIRED],
])(
  'while the archive is away, a webhook is a duplicate of an item that is %s, unless that may be under an old digest of another source',
  async (_, marks) => {
    expect(await resultOf(WITH_KEY, marks, AWAY)).toEqual(DUPLICATE);
    expect(await resultOf(WITHOUT_KEY, marks, AWAY)).toBeInstanceOf(ServiceFailure);
    expect(await resultOf(WITHOUT_KEY, marks, AWAY, false)).toEqual(DUPLICATE);
  },
);

test.each([
  ['the original was erased meanwhile', TRIMMED, async () => null],
  ['the archive is slow, because the original could be the save of this very webhook', TRIMMED, SLOW],
  ['Redis does not say where the original is', DOWN, AWAY],
  ['Redis does not say whether the original exists', TRIMMED, DOWN],
])('the save is repeated if %s', async (_, marks, archived) => {
  expect(await resultOf(WITH_KEY, marks, archived)).toMatchObject({ kind: 'unknown' });
});

test('the archive is not asked about an item that has expired and is not sealed', async () => {
  expect(await resultOf(WITHOUT_KEY, async () => ['5-0', null, '4-0'], AWAY)).toMatchObject(DUPLICATE);
});

test('a post of an expired content is a duplicate also while the archive is away', async () => {
  expect(await resultOf(post('expired'), EXPIRED, AWAY)).toEqual(DUPLICATE);
});

test.each([
  ['code', 'saved'],
  ['shop', 'duplicate'],
  // It had expired before it was archived.
  ['', 'duplicate'],
])('the body of an expired event of the source "%s" comes from the shop: %s', async (source, kind) => {
  const keys = async () => [{ digest: WITHOUT_KEY.identity.ofContent, source }];
  expect(await resultOf(WITHOUT_KEY, EXPIRED, keys)).toMatchObject({ kind });
});

test('a content that another client has posted stays a duplicate', async () => {
  const original = { id: '5-0', digest: WITH_KEY.identity.hex, source: 'other', token: 't', kind: 'json' };
  const item = async () => ({ ...original, content: '{}', details: null, original: null });
  expect(await resultOf(WITH_KEY, TRIMMED, item)).toMatchObject({ kind: 'duplicate', source: 'other' });
});
