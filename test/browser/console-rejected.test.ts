// A wrong secret in the console: from the first page to the accepted webhooks.
import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { buttonOf, cardOf, expectText, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { historyService } from '../support/history-service.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));

const SECRET = 'the secret of the sender';
const { url, client, folder, send } = await historyService({
  sources: { code: { verify: { scheme: 'github', secretFile: 'secret' } } },
  files: { secret: 'the secret of another account' },
});

test('valid webhooks are offered on the first page, and the forged ones can be discarded', async () => {
  for (const [n, secret] of [SECRET, 'a guess', SECRET, SECRET].entries()) {
    const body = JSON.stringify({ n, note: 'only in the body' });
    const signature = `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`;
    await send({ source: 'code', body, headers: { 'x-github-delivery': `${n}`, 'x-hub-signature-256': signature } });
  }
  await send({ source: 'code', body: '{}', headers: {} });
  const { page, seen } = await openPage(url, { viewport: { width: 375, height: 760 }, colorScheme: 'dark' });
  await page.getByRole('link', { name: /code has rejected/ }).click();
  const card = cardOf(page, 'Recover rejected webhooks');
  await expectText(
    card,
    /4 rejected webhooks are stored for recovery, but none is valid[^]*1 request since .* had no signature/,
  );
  expect(await buttonOf(card, /Accept/).count()).toBe(0);
  expect(await page.content()).not.toContain('only in the body');

  writeFileSync(join(folder, 'secret'), SECRET);
  await page.goto(url);
  // The problems of the service come later, and must not push the offer out.
  await page
    .getByRole('link', { name: /REDIS_URL/ })
    .first()
    .waitFor();
  await page.getByRole('link', { name: 'code: 3 of 4 rejected webhooks are valid now' }).click();
  await buttonOf(card, 'Accept 3 webhooks').waitFor();
  expect(await flawsOf(page)).toEqual([]);
  await buttonOf(card, 'Accept 3 webhooks').click();
  await expectText(page.locator('.message'), 'Accepted 3 webhooks.');
  expect(await client.stats()).toMatchObject({ stored: 3 });

  await expectText(card, '1 rejected webhook is stored for recovery');
  await buttonOf(card, 'Discard…').click();
  await buttonOf(page.getByRole('dialog'), 'Discard').click();
  await card.waitFor({ state: 'detached' });
  expect(await client.stats()).toMatchObject({ stored: 3 });
  expect(seen.errors).toEqual([]);
});
