// Plays the shop's day, reports that to `npm run demo`, and then sells on until `npm run up` ends.
import { setTimeout as sleep } from 'node:timers/promises';
import { runningAt } from './running-stack.ts';
import { Shop } from './shop.ts';

const ORDER_EVERY_MS = 8_000;
const FIRST_LATER_ORDER = 4_756;
/** A demo that somebody forgets must not fill the disk. Its consumers go on. */
const MAX_LATER_ORDERS = 500;

const [url = ''] = process.argv.slice(2);
const stack = runningAt(url);
if (stack === null) throw new Error('npm run up has ended');
setInterval(() => runningAt(url)?.pid === stack.pid || process.exit(0), 500);

const shop = await Shop.open(url, stack);
await shop.playDay();
process.send?.('played');
for (let order = FIRST_LATER_ORDER; order < FIRST_LATER_ORDER + MAX_LATER_ORDERS; order++) {
  await sleep(ORDER_EVERY_MS);
  await shop.sell(order);
}
