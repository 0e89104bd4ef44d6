// npm run picture: renews the picture of the console in the README, from a stack of its own with the shop's day.
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startChromium } from '../chromium.ts';
import { ROOT } from '../root.ts';
import { startStack } from '../stack.ts';
import { Shop } from './shop.ts';

const PICTURE = join(ROOT, 'docs/console.png');

using dir = mkdtempDisposableSync(join(tmpdir(), 'items-picture-'));
const files = { sources: join(dir.path, 'sources.json'), subscriptions: join(dir.path, 'subscriptions.json') };
for (const [field, path] of Object.entries(files)) writeFileSync(path, JSON.stringify({ [field]: {} }));
await using browser = await startChromium();
const env = { SOURCES_FILE: files.sources, SUBSCRIPTIONS_FILE: files.subscriptions };
await using stack = await startStack({ dir: dir.path, instances: 1, push: true, env });
await using shop = await Shop.open(stack.url, files);
await shop.playDay(4700, 4719);

const page = await browser.newPage({ viewport: { width: 1_280, height: 1_040 }, deviceScaleFactor: 1.5 });
await page.goto(`${stack.url}/console/events#q=4711`);
await page
  .getByRole('row')
  .filter({ hasText: /order_number: 4711.*parked/ })
  .getByRole('link')
  .click();
for (const text of ['Sent again by the sender', 'Copy as curl']) await page.getByText(text).waitFor();
await page.screenshot({ path: PICTURE });
console.log(`Wrote ${PICTURE}`);
