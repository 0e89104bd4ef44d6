// The archive in a bucket of a real S3 server.
import pLimit from 'p-limit';
import { describe, expect, test } from 'vitest';
import { explain } from '../../src/lib/object-store/errors.ts';
import { parseLocation } from '../../src/lib/object-store/location.ts';
import { openFileStore } from '../../src/features/archive/format/location.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { listAll, newArchiveStorage, openArchiver, openStoreAt, webhooks } from '../support/archive.ts';
import { atEnd } from '../support/ending.ts';
import { type Garage, HAS_GARAGE, openGarage } from '../support/garage.ts';
import { saved } from '../support/open-store.ts';

const garage = (HAS_GARAGE ? await openGarage() : undefined) as Garage;

describe.skipIf(!HAS_GARAGE)('a bucket (needs Garage)', () => {
  test('returns parts of a file, and knows a missing one', async () => {
    const files = await garage.open('a prefix/with+signs');
    await files.write('journal/one', Buffer.from('0123456789'));
    const parts = [files.read('journal/one', 2, 3), files.read('journal/one', 8, 5), files.read('journal/one', 10, 5)];
    expect((await Promise.all(parts)).map(String)).toEqual(['234', '89', '']);
    expect(await Array.fromAsync(files.list('journal'))).toEqual([{ name: 'journal/one', size: 10 }]);
    await files.remove('journal/one');
    await files.remove('journal/one');
    await expect(files.read('journal/one', 0, 1)).rejects.toMatchObject({ code: 'missing' });
  });

  test('lists more files than one page has', async () => {
    const files = await garage.open('many');
    const names = Array.from({ length: 1_010 }, (_, n) => `journal/${10_000 + n}`);
    await pLimit(8).map([...names, 'journal2/other'], (name) => files.write(name, Buffer.from('x')));
    const listed = async (after?: string) =>
      (await Array.fromAsync(files.list('journal', after))).map(({ name }) => name);
    expect(await listed()).toEqual(names);
    expect(await listed(names[4])).toEqual(names.slice(5));
  });

  test('says that a key is wrong', async () => {
    const {
      ARCHIVE_URL,
      ARCHIVE_REGION: region = '',
      ARCHIVE_ACCESS_KEY_ID: accessKeyId = '',
    } = garage.settingsFor('');
    const access = { region, credentials: { accessKeyId, secretAccessKey: 'mistyped' } };
    const files = await openFileStore(parseLocation(ARCHIVE_URL)!, access);
    atEnd(() => files.close());
    expect(await files.read('archive.json', 0, 1).catch(explain)).toContain('403 AccessDenied');
  });

  test('keeps trimmed items, forgets an erased one, and rebuilds Redis', async () => {
    const storage = newArchiveStorage(await garage.open('items'));
    const store = await openStoreAt(storage);
    const [first] = await saved(store, ...webhooks(0, 150));
    const items = await listAll(store);
    const { trimAll, journal, sweep } = await openArchiver(storage);
    await journal();
    await trimAll();
    expect(await listAll(store)).toEqual(items);

    await store.erasure.erase(first!);
    await sweep();
    expect(await verifyArchive(storage.files, () => {})).toMatchObject({
      problems: [],
      sealedItems: 149,
      journaledItems: 0,
    });
    const empty = newArchiveStorage(storage.files);
    await (await openArchiver(empty, { rebuilds: true })).states();
    expect(await listAll(await openStoreAt(empty))).toEqual(items.slice(1));
  });
});
