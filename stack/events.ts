// Seeded, made-up webhooks with the shape, size and entropy of those of a payment provider, a shop and a code host.
// event(n) depends only on n and the seed, so a checker can make every body again.
//   node stack/events.ts COUNT [payments|shop|code|small|mix] [SEED]   prints them as NDJSON
import { code } from './events/code.ts';
import { payments } from './events/payments.ts';
import { about, iso, type Made, type Random, START } from './events/random.ts';
import { shop } from './events/shop.ts';

type Kind = keyof typeof KINDS;
export type Event = Made & { source: Kind };

function small(_seed: number, n: number, r: Random, ms: number): Made {
  const key = r.uuid();
  return {
    key,
    headers: { 'x-event-id': key },
    body: JSON.stringify({
      order: 1_000_000 + n,
      sku: r.text(9),
      cents: r.int(199, 19_999),
      status: r.pick(['paid', 'open']),
      at: iso(ms),
    }),
  };
}

const KINDS = { payments, shop, code, small };
const MIX: Kind[] = [...Array<Kind>(5).fill('payments'), 'shop', 'shop', 'shop', 'code', 'code'];

/** For the file of sources. They hold nothing, so that each acknowledged event has an id. */
export const SOURCES = Object.fromEntries(
  Object.keys(KINDS).map((name) => [
    name,
    name === 'payments'
      ? { verify: 'none', dedupKey: 'body:/id', hold: false }
      : { verify: 'none', dedupKey: 'header:x-event-id', headers: ['x-topic'], hold: false },
  ]),
);

/** Event n, sent n seconds after the first. The mix has 50 % payments, 30 % shop and 20 % code. */
export function event(n: number, kind: Kind | 'mix' = 'mix', seed = 1): Event {
  const r = about(seed, 'event', n);
  const source = kind === 'mix' ? r.pick(MIX) : kind;
  return { source, ...KINDS[source](seed, n, r, START + n * 1000) };
}

if (import.meta.main) {
  const [count = 10, kind = 'mix', seed = 1] = process.argv.slice(2);
  for (let n = 0; n < Number(count); n++)
    process.stdout.write(`${JSON.stringify(event(n, kind as Kind, Number(seed)))}\n`);
}
