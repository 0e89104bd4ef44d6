// Finds which of many short texts a long one has. A source can have a thousand secrets, and each item that is read is searched.

/** Up to so many native searches are faster than one pass in JavaScript. */
const MAX_SEARCHES = 16;
/** The end of a probe stands for it, because secrets often begin alike. */
const KEY_BYTES = 8;
/** Each byte moves a key by so many bits, and so leaves it after `KEY_BYTES`. */
const SHIFT = 32 / KEY_BYTES;

type Probed = { readonly probe: string };
type Index = { readonly byKey: ReadonlyMap<number, readonly Probed[]>; readonly filter: Uint8Array };

const indexes = new WeakMap<readonly Probed[], Index>();
const MIXED = Int32Array.from({ length: 256 }, (_, byte) => Math.imul(byte + 1, 0x9e3779b1) >> 3);
const nextKey = (key: number, byte: number): number => (key << SHIFT) ^ (MIXED[byte] as number);
const slotOf = (key: number): number => Math.imul(key, 0x9e3779b1) >>> 16;
const isShort = ({ probe }: Probed): boolean => probe.length < KEY_BYTES;

function indexOf(all: readonly Probed[]): Index {
  const byKey = new Map<number, Probed[]>();
  const filter = new Uint8Array(65_536);
  for (const one of all) {
    const key = Buffer.from(one.probe).reduce(nextKey, 0);
    byKey.set(key, [...(byKey.get(key) ?? []), one]);
    filter[slotOf(key)] = 1;
  }
  indexes.set(all, { byKey, filter });
  return { byKey, filter };
}

/** Those whose `probe` is in the text. They keep their order. */
export function probedIn<One extends Probed>(text: string | Buffer, all: readonly One[]): One[] {
  if (all.length <= MAX_SEARCHES) return all.filter(({ probe }) => text.includes(probe));
  const { byKey, filter } = indexes.get(all) ?? indexOf(all);
  const bytes = typeof text === 'string' ? Buffer.from(text) : text;
  const keys = new Set<number>();
  for (let at = 0, key = 0; at < bytes.length; at++) {
    key = nextKey(key, bytes[at] as number);
    if (filter[slotOf(key)] === 1 && byKey.has(key)) keys.add(key);
  }
  const candidates = new Set([...keys].flatMap((key) => byKey.get(key) ?? []));
  return all.filter((one) => (isShort(one) || candidates.has(one)) && text.includes(one.probe));
}
