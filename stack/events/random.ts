// Seeded random values, and what the kinds of events share.

/** `key` is the deduplication key, and `order` the number of the order that the event is about. */
export type Made = { key: string; order?: number; headers: Record<string, string>; body: string };
export type Random = ReturnType<typeof about>;

const B62 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
const SYLLABLES =
  'an ber cha del en fi gor ha is jo ka li mar no ol pe qui ro sa ti ul vi wen xa yo zu mü ré ł ste bri ton ley son'.split(
    ' ',
  );
export const START = Date.UTC(2027, 0, 1);

/** A generator for one thing, such as customer 17: it looks the same in every event that names it. */
export function about(...names: (string | number)[]) {
  let a = 0x9e3779b9,
    b = 0x243f6a88,
    c = 0xb7e15162,
    d = 1;
  const next = () => {
    // sfc32
    const t = (((a + b) | 0) + d++) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = (((c << 21) | (c >>> 11)) + t) | 0;
    return (t >>> 0) / 2 ** 32;
  };
  for (const char of names.join(' ')) {
    a ^= char.charCodeAt(0);
    next();
    next();
  }
  for (let i = 0; i < 12; i++) next();
  const r = {
    int: (min: number, max: number): number => min + Math.floor(next() * (max - min + 1)),
    /** Few are frequent, most are rare. */
    skewed: (count: number): number => Math.floor(count * next() ** 3),
    pick: <T>(list: ArrayLike<T>): T => list[r.int(0, list.length - 1)] as T,
    text: (length: number, letters = B62): string => {
      let s = '';
      for (let i = 0; i < length; i++) s += r.pick(letters);
      return s;
    },
    hex: (length: number): string => r.text(length, '0123456789abcdef'),
    uuid: (): string => [8, 4, 4, 4, 12].map(r.hex).join('-'),
    word: (): string => Array.from({ length: r.int(2, 4) }, () => r.pick(SYLLABLES)).join(''),
    name: (): string => r.word().replace(/^./, (first) => first.toUpperCase()),
    words: (count: number): string =>
      Array.from({ length: count }, () => VOCABULARY[r.skewed(VOCABULARY.length)]).join(' '),
  };
  return r;
}
const VOCABULARY: string[] = Array.from({ length: 5_000 }, (_, i) => about('word', i).word());
export const nulls = (names: string) => Object.fromEntries(names.split(' ').map((name) => [name, null]));
export const iso = (ms: number) => new Date(ms).toISOString().replace(/\.\d+/, '');
