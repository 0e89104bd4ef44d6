// A catalogue that is uploaded every night, in which some prices change.
import { randomUUID } from 'node:crypto';
import { type Ask, NDJSON } from '../ask.ts';

/** Each night changes one of so many prices. */
const CHANGED_EVERY = 50;

export type Upload = {
  readonly body: string;
  readonly totals: Readonly<Record<'new' | 'changed' | 'unchanged', number>>;
};
export type Catalogue = {
  readonly rows: number;
  /** The number of the first row. */
  readonly first?: number;
  /** Whether each row names the time of the export as its `version`. */
  readonly hasVersion?: boolean;
};

export const skuOf = (n: number): string => `SKU-${String(n).padStart(8, '0')}`;

/** Night 0 has only new rows. Each of the next 50 changes other rows. The content of a row has about 100 bytes. */
export function uploadOf({ rows, first = 0, hasVersion = false }: Catalogue, night: number): Upload {
  const version = hasVersion ? `"version":"${new Date(Date.UTC(2026, 0, 1 + night)).toISOString()}",` : '';
  let [body, changed] = ['', 0];
  for (let n = first; n < first + rows; n++) {
    const changesIn = 1 + (n % CHANGED_EVERY);
    if (changesIn === night) changed++;
    const sku = skuOf(n);
    const price = (100 + ((n * 7_919) % 20_000) + (changesIn <= night ? 50 : 0)) / 100;
    const content = {
      sku,
      title: `Product ${(n * 48_271).toString(36)} in blue`,
      price,
      currency: 'EUR',
      stock: n % 300,
    };
    body += `{"versionOf":"${sku}",${version}"content":${JSON.stringify(content)}}\n`;
  }
  return { body, totals: { new: night === 0 ? rows : 0, changed, unchanged: night === 0 ? 0 : rows - changed } };
}

/** The same rows once more. */
export const repeated = ({ body, totals }: Upload): Upload => ({
  body,
  totals: { new: 0, changed: 0, unchanged: totals.new + totals.changed + totals.unchanged },
});

/** As docs/partners.md does. Throws if the response has other totals, or does not list the changed rows. */
export async function send(ask: Ask, { body, totals }: Upload): Promise<void> {
  const headers = { ...NDJSON, prefer: 'results=changes', 'idempotency-key': randomUUID() };
  const lines = (await ask('POST', '/v1/items/batch', body, headers)).trim().split('\n');
  const last = lines.pop() ?? '{}';
  const reported = JSON.parse(last) as Readonly<Record<string, number>>;
  if (Object.entries({ ...totals, failed: 0 }).some(([name, count]) => reported[name] !== count))
    throw new Error(`The totals are ${last}, and not ${JSON.stringify(totals)}.`);
  if (lines.length + (reported['unlisted'] ?? 0) !== totals.new + totals.changed)
    throw new Error(`The response lists ${lines.length} lines, but its totals are ${last}.`);
}
