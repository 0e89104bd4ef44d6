// Tables as shops, banks and programs write them, with the records that they really have.
import fc from 'fast-check';

type Value = (n: number) => string;
const cycle =
  (...texts: string[]): Value =>
  (n) =>
    texts[n % texts.length]!;
const day = (n: number): string => `${(n % 28) + 1}`.padStart(2, '0');

/** A table begins with one of these, because nothing tells a header from a record if all cells are words. */
const IDS: Readonly<Record<string, Value>> = {
  id: (n) => `${4711 + n}`,
  order: (n) => `A-${n}`,
  Date: (n) => `2027-01-${day(n)}`,
  time: (n) => `2027-01-${day(n)}T10:00:00Z`,
  Tag: (n) => `${day(n)}.01.2027`,
  'Trade Date': (n) => `${day(n)}-Jan-2027`,
  mail: (n) => `user${n}@example.com`,
};
const AMOUNTS: Readonly<Record<string, Value>> = {
  net: (n) => `${n * 7}.50`,
  gross: (n) => `$1,${100 + n}.10`,
  Preis: (n) => `${n},50 €`,
  Q1: (n) => `${n - 3}`,
};
const TEXTS: Readonly<Record<string, Value>> = {
  payee: cycle('North Fuel', 'Total', 'Zoë', 'Total Energies', 'Ben'),
  'Name, first': cycle('Lee, Ann', 'Kim, Bo', 'Roy'),
  address1: (n) => `Hauptstr. ${n}, Rom`,
  tags: cycle('a;b', 'c|d', 'e', ' f '),
  model: cycle('App\\Models\\Order', 'C:\\temp\\', '27" screen', 'say \\"hi\\"'),
  payload: (n) => JSON.stringify({ n, list: ['a,b', 'c'] }, null, n % 2),
  note: cycle('', 'two\nlines', '', 'n/a', 'call back'),
};
const VALUES = { ...IDS, ...AMOUNTS, ...TEXTS };

const TITLES = {
  none: [],
  title: [['Order list']],
  apart: [['Acme Ltd'], ['Orders of January'], []],
  sentence: [['Orders, January 2027']],
  pair: [['Order list', 'January']],
  facts: [['Account', 'DE12'], ['From', '01.01.2027'], ['Balance', '9.99'], []],
  comment: [['# written by the shop']],
} as const;

const some = (kinds: object, maxLength: number): fc.Arbitrary<string[]> =>
  fc.shuffledSubarray(Object.keys(kinds), { maxLength });
const mostly = <const T extends string>(usual: T, ...others: T[]): fc.Arbitrary<T> =>
  fc.oneof({ weight: 2, arbitrary: fc.constant(usual) }, { weight: 1, arbitrary: fc.constantFrom(...others) });

export const tablePlans = fc.record({
  id: fc.constantFrom(...Object.keys(IDS)),
  amounts: some(AMOUNTS, 3),
  texts: some(TEXTS, 4),
  rowCount: fc.constantFrom(2, 3, 5, 12, 130),
  separator: fc.constantFrom(',', ';', '\t', '|'),
  quoting: fc.constantFrom('needed', 'all'),
  lineEnd: fc.constantFrom('\n', '\r\n'),
  hasMark: fc.boolean(),
  hasLastLineEnd: fc.boolean(),
  hasEmptyRows: fc.boolean(),
  /** Spreadsheets fill each row up with empty cells, and some programs leave those out. */
  ends: mostly('as-they-are', 'padded', 'short'),
  title: mostly<keyof typeof TITLES>('none', 'title', 'apart', 'sentence', 'pair', 'facts', 'comment'),
  header: mostly('header', 'none', 'header'),
  footer: mostly('none', 'total', 'unlabelled', 'end', 'remark'),
  joined: mostly('none', 'same', 'swapped', 'other'),
});
export type TablePlan = typeof tablePlans extends fc.Arbitrary<infer Plan> ? Plan : never;

export type GeneratedTable = {
  readonly rows: readonly (readonly string[])[];
  readonly text: string;
  /** Null if no single header describes the records. */
  readonly records: readonly Record<string, string>[] | null;
  /** From 1. */
  readonly headerRow: number;
  readonly footerCount: number;
};

const rowOf = (columns: readonly string[], n: number): string[] => columns.map((name) => VALUES[name]!(n));

export function generatedTable(plan: TablePlan): GeneratedTable {
  const names = [plan.id, ...plan.amounts, ...plan.texts];
  const body = Array.from({ length: plan.rowCount }, (_, n) => rowOf(names, n));
  const second = { none: [], same: names, swapped: names.toReversed(), other: ['Tag', 'Q1', 'id'] }[plan.joined];
  const more = second.length === 0 ? [] : [rowOf(second, 200), rowOf(second, 201)];
  const sums = names.slice(1).map((name) => (name in AMOUNTS ? '99.00' : ''));
  const footer = {
    none: [],
    total: [['Transactions Total', ...sums]],
    unlabelled: plan.amounts.length === 0 ? [] : [['', ...sums]],
    end: names.length === 1 ? [] : [['***END OF FILE***']],
    remark: [[], ['Generated on Monday']],
  }[plan.footer];
  const titles = plan.header === 'none' ? [] : TITLES[plan.title];
  const rows = [
    ...titles,
    ...(plan.header === 'none' ? [] : [names]),
    ...body.flatMap((cells, n) => (plan.hasEmptyRows && n % 4 === 3 ? [[], cells] : [cells])),
    ...(plan.joined === 'other' ? [[]] : []),
    ...(second.length === 0 ? [] : [second, ...more]),
    ...footer,
  ];
  const isOneTable = plan.header !== 'none' && (second.length === 0 || second.join() === names.join());
  const records = [...body, ...more].map((cells) => Object.fromEntries(names.map((name, at) => [name, cells[at]!])));
  const footerCount = footer.filter(({ length }) => length > 0).length;
  return {
    rows,
    text: csvOf(rows, plan),
    records: isOneTable ? records : null,
    headerRow: titles.length + 1,
    footerCount,
  };
}

function csvOf(rows: GeneratedTable['rows'], plan: TablePlan): string {
  const width = Math.max(...rows.map(({ length }) => length));
  const needsQuotes = (cell: string): boolean =>
    plan.quoting === 'all' || cell.includes(plan.separator) || /["\n]/.test(cell);
  const lines = rows.map((cells) => {
    const length = { 'as-they-are': cells.length, padded: width, short: cells.findLastIndex(Boolean) + 1 }[plan.ends];
    const written = Array.from({ length }, (_, at) => cells[at] ?? '');
    return written.map((cell) => (needsQuotes(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(plan.separator);
  });
  return `${plan.hasMark ? '\u{feff}' : ''}${lines.join(plan.lineEnd)}${plan.hasLastLineEnd ? plan.lineEnd : ''}`;
}
