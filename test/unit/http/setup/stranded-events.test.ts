// A source that goes, or gets another scheme, while its events are not delivered.
import { expect, test, vi } from 'vitest';
import { FolderStore } from '../../../../src/lib/object-store/folder-store.ts';
import { newHeldFile } from '../../../../src/features/holding/held-file.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { openSetupApp } from '../../../support/setup-app.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

const STRIPE = { verify: { scheme: 'stripe' } };
const ORIGINAL = { push: { url: 'https://shop.example/hooks', as: 'original' } };

async function start(subscription: object, waiting: number, source: object = STRIPE) {
  const files = new FolderStore(temporaryFolder('holding'));
  const { put, send, deliveries } = await openSetupApp({ files });
  await put('/sources/stripe', source);
  await put('/subscriptions/shop', subscription);
  for (let n = 0; n < waiting; n++) deliveries.save(`${n}`, 'stripe');
  const warningAt = async (method: 'PUT' | 'DELETE', body?: object) => {
    const { warnings } = (await send(method, '/sources/stripe?dryRun=true', body)).body;
    return (warnings as string[]).find((text) => text.includes('no longer be signed'))?.split('.', 1)[0];
  };
  return { files, warningAt };
}

test.each([
  [ORIGINAL, 3, STRIPE, 'Not delivered yet: up to 3 events for shop'],
  [{ ...ORIGINAL, sources: ['stripe'] }, 1, STRIPE, 'Not delivered yet: up to 1 event for shop'],
  [ORIGINAL, 0, STRIPE, undefined],
  [ORIGINAL, 3, { verify: 'none' }, undefined],
  [{ ...ORIGINAL, sources: ['github'] }, 3, STRIPE, undefined],
  [{ push: { url: ORIGINAL.push.url } }, 3, STRIPE, undefined],
])('for %j with %i events, the deletion of %j warns: %s', async (subscription, waiting, source, warning) => {
  expect(await (await start(subscription, waiting, source)).warningAt('DELETE')).toBe(warning);
});

test('a deletion counts the held webhooks, and says so if it cannot', async () => {
  const { files, warningAt } = await start(ORIGINAL, 0);
  // A busy machine must not reach the time limit of the listing.
  useFakeTime();
  const line = { bytes: Buffer.from('{}\n'), receivedMs: Date.now() };
  const { file, bytes } = newHeldFile([line, line], 'any');
  await files.write(file.name, bytes);
  expect(await warningAt('DELETE')).toMatch(/up to 2 held webhooks$/);
  vi.spyOn(files, 'list').mockImplementation(() => {
    throw new Error('the volume is gone');
  });
  expect(await warningAt('DELETE')).toMatch(/any held webhooks$/);
});

test.each([
  [{ verify: { scheme: 'github' } }, true],
  [{ ...STRIPE, space: 'acme' }, true],
  [{ ...STRIPE, expectEvery: '1h' }, false],
])('the change to %j warns, too: %s', async (next, warns) => {
  expect((await (await start(ORIGINAL, 1)).warningAt('PUT', next)) !== undefined).toBe(warns);
});
