// The order that an event is about, with its customer.
import { about, type Random, START } from './random.ts';

function customer(seed: number, number: number) {
  const r = about(seed, 'customer', number);
  const [first, last] = [r.name(), r.name()];
  return {
    first,
    last,
    id: r.int(7e12, 8e12),
    key: `cus_${r.text(14)}`,
    card: `pm_1${r.text(23)}`,
    fingerprint: r.text(16),
    last4: `${r.int(1000, 9999)}`,
    email: `${first}.${last}${r.int(1, 99)}@${r.word()}.example`.toLowerCase(),
    phone: `+49${r.int(1e9, 9e9)}`,
    street: `${r.name()}straße ${r.int(1, 180)}`,
    city: about('city', r.skewed(2_000)).name(),
    zip: `${r.int(10_000, 99_999)}`,
    country: r.pick(['DE', 'DE', 'FR', 'NL', 'AT', 'PL']),
    since: START - r.int(0, 9e10),
    latitude: r.int(47e6, 55e6) / 1e6,
    longitude: r.int(6e6, 15e6) / 1e6,
    ip: [0, 0, 0, 0].map(() => r.int(1, 254)).join('.'),
  };
}

/** About ten events in a row belong to one order. */
export function order(seed: number, n: number, r: Random) {
  const number = 1_000_000 + Math.floor(n / 10) + r.int(0, 3);
  const o = about(seed, 'order', number);
  const lines = Array.from({ length: 1 + o.skewed(7) }, () => {
    const p = about(seed, 'product', o.skewed(3_000));
    return {
      id: o.int(1e13, 2e13),
      quantity: 1 + o.skewed(4),
      product: p.int(8e12, 9e12),
      variant: p.int(4e13, 5e13),
      title: p.words(4),
      sku: p.text(9).toUpperCase(),
      vendor: about('vendor', p.int(0, 40)).name(),
      cents: p.int(199, 19_999),
      grams: p.int(20, 4_000),
    };
  });
  const total = lines.reduce((sum, { cents, quantity }) => sum + cents * quantity, 0);
  return { o, number, lines, total, who: customer(seed, o.skewed(200_000)) };
}
