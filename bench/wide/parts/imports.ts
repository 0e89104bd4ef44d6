// `items import` of several kinds of files, and `items undo`.
import { workbook } from '../../../test/support/workbook.ts';
import { startDeployment } from '../deployment.ts';
import { measureIn } from '../measure.ts';
import { code, order, SHAPES, times } from '../shapes.ts';
import { SCALES, type Tools } from '../tools.ts';
import { warmUp } from '../warm-up.ts';

const COLUMNS = ['order', 'sku', 'cents', 'status', 'at'];
/** Each line is one cell. */
const AS_LINES = `(format csv, quote e'\\x01', delimiter e'\\x02')`;
const LONG_CELLS = 10;

const orderRows = (count: number) => times(count, () => Object.values(order()));
const asLines = (all: readonly string[]): string => `${all.join('\n')}\n`;
const EVENT_FILES = [
  { name: 'JSON lines', file: 'events.ndjson', write: asLines, args: [] },
  { name: 'a JSON array', file: 'events.json', write: (all: readonly string[]) => `[${all.join(',\n')}]\n`, args: [] },
  { name: 'JSON lines, --dedup-key', file: 'events.ndjson', write: asLines, args: ['--dedup-key', '/n'] },
];

/** A cell of CSV with JSON of so many lines. */
function longCell(lines: number): string {
  const json = JSON.stringify(Object.fromEntries(times(lines - 2, (n) => [`field_${n}`, code()])), null, 2);
  return `"${json.replaceAll('"', '""')}"`;
}

export async function imports(tools: Tools): Promise<void> {
  const { commands, baseline, sized } = tools;
  await commands.build();
  await using deployment = await startDeployment(tools, { kind: 'sentinel' });
  await warmUp(tools, deployment, [SHAPES.tiny, SHAPES.event]);
  const { jobs } = await measureIn(tools, deployment);
  const csvOf = (columns: readonly string[], rows: readonly (readonly (string | number)[])[]): string =>
    commands.newFile('table.csv', asLines([columns, ...rows].map((cells) => cells.join())));
  const importing =
    (...args: string[]) =>
    () =>
      commands.items(deployment, ['import', ...args]);
  const copying =
    (path: string, columns: readonly string[], options = 'csv header') =>
    () =>
      baseline.psql(
        `CREATE TEMP TABLE sent (${columns.map((name) => `"${name}" text`).join()})`,
        `\\copy sent from '${path}' ${options}`,
        `INSERT INTO items (digest, content) SELECT sha256(convert_to(content, 'utf8')), content
        FROM (SELECT ${options === AS_LINES ? 'line::json' : 'to_json(sent)'}::text AS content FROM sent) AS contents
        ON CONFLICT DO NOTHING`,
      );

  for (const scale of SCALES) {
    const [rows, few] = [sized(4_000) * scale, sized(300) * scale];
    const csv = csvOf(COLUMNS, orderRows(rows));
    await jobs('items import, CSV of 5 columns', rows, importing(csv), copying(csv, COLUMNS));
    const cells = orderRows(rows);
    const xlsx = commands.newFile('table.xlsx', workbook([{ rows: [COLUMNS, ...cells] }]));
    await jobs(
      'items import, the same as XLSX (baseline: as CSV)',
      rows,
      importing(xlsx),
      copying(csvOf(COLUMNS, cells), COLUMNS),
    );

    for (const { name, file, write, args } of EVENT_FILES) {
      const events = times(few, SHAPES.event.make);
      const [path, lines] = [commands.newFile(file, write(events)), commands.newFile('lines', asLines(events))];
      await jobs(`items import, events as ${name}`, few, importing(path, ...args), copying(lines, ['line'], AS_LINES));
    }

    const long = csvOf(
      ['id', 'payload'],
      times(LONG_CELLS, (n) => [n, longCell(20 * scale)]),
    );
    const name = 'items import, CSV with indented JSON of 20, then 200 lines in a cell; for a line';
    await jobs(name, LONG_CELLS * 20 * scale, importing(long), copying(long, ['id', 'payload']));

    const mistake = csvOf(COLUMNS, orderRows(few));
    await Promise.all([importing(mistake)(), copying(mistake, COLUMNS)()]);
    await jobs(
      'items undo',
      few,
      () => commands.items(deployment, ['undo', mistake, '--yes']),
      () => baseline.psql(`DELETE FROM items WHERE id IN (SELECT id FROM items ORDER BY id DESC LIMIT ${few})`),
    );
  }
}
