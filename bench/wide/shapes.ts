// Contents of several shapes, as JSON. Each call gives another one, and each run the same ones.
import { event } from '../../stack/events.ts';

export type Shape = {
  readonly label: string;
  /** How many are saved at the small size. */
  readonly count: number;
  readonly make: () => string;
};

const MODULUS = 2 ** 31 - 1;
const EVENTS = 1_000;

let state = 1;
let serial = 0;

/** From 0 to below 1. */
const random = (): number => (state = (state * 48_271) % MODULUS) / MODULUS;
const below = (limit: number): number => Math.floor(random() * limit);

export const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));
export const sampleOf = <T>(all: readonly T[], count: number): T[] => times(count, () => all[below(all.length)]!);
export const groupsOf = <T>(all: readonly T[], size: number): T[][] =>
  times(Math.ceil(all.length / size), (n) => all.slice(n * size, (n + 1) * size));

export const code = (): string => random().toString(36).slice(2, 11);

/** Four Cyrillic letters, and sometimes a Chinese one. */
const WORDS = times(3_000, () =>
  String.fromCodePoint(...times(4, () => 0x430 + below(32)), ...(random() < 0.3 ? [0x4e00 + below(3_000)] : [])),
);

export const order = () => ({
  order: 1e6 + serial++,
  sku: code(),
  cents: 1 + below(20_000),
  status: 'paid',
  at: '2027-01-01T00:00:00Z',
});

const realEvent = (): string => JSON.stringify({ n: code(), ...(JSON.parse(event(serial++ % EVENTS).body) as object) });
const invoiceLine = () => ({
  sku: code(),
  count: 1 + below(9),
  title: `${code()} ${code()}`,
  price: (99 * random()).toFixed(2),
});
const chat = (): string =>
  JSON.stringify({ n: serial++, messages: times(60, () => ({ from: code(), text: sampleOf(WORDS, 7).join(' ') })) });
const escaped = (letter: string): string => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
const numbers = (name: string, make: () => string | number): string =>
  `{"n":${serial++},"${name}":[${times(500, make).join()}]}`;
const fields = (): string => times(1_000, (n) => `"field_${(n * 7_919) % 1_000}":${1 + below(999)}`).join();

export const SHAPES = {
  tiny: { label: '100 bytes', count: 6_000, make: () => JSON.stringify(order()) },
  event: { label: 'events of 6 KB', count: 400, make: realEvent },
  large: { label: '500 KB', count: 5, make: () => JSON.stringify({ n: serial++, lines: times(6_700, invoiceLine) }) },
  text: { label: '6 KB, not ASCII', count: 300, make: chat },
  escaped: {
    label: 'the same with \\u, as Python writes it',
    count: 300,
    make: () => chat().replaceAll(/[^ -~]/g, escaped),
  },
  prices: {
    label: '500 numbers like 12.50',
    count: 300,
    make: () => numbers('prices', () => `${(99 * random()).toFixed(1)}0`),
  },
  vector: {
    label: '500 numbers like 0.04735182',
    count: 300,
    make: () => numbers('vector', () => Number((random() - 0.5).toFixed(8))),
  },
  names: { label: '1,000 names', count: 100, make: () => `{"n":${serial++},${fields()}}` },
  deep: { label: '90 levels', count: 500, make: () => `${'{"b":17,"a":'.repeat(90)}${serial++}${'}'.repeat(90)}` },
} satisfies Record<string, Shape>;
