// The life of stored items: they are read from Redis, backed up, rebuilt, read from the archive, and erased.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Ask, askAt } from '../../ask.ts';
import { type Deployment, startDeployment } from '../deployment.ts';
import { baselineSeconds, type Measure, measureIn } from '../measure.ts';
import { forEach, readPages, saveStream } from '../requests.ts';
import { sampleOf, type Shape, SHAPES, times } from '../shapes.ts';
import type { Tools } from '../tools.ts';
import { CONNECTIONS, reads } from './reads.ts';

const RESTORE = 'restore (baseline: pg_restore)';
const REBUILD = 'rebuild, less a start without data (baseline: pg_restore)';
const SWEEP = 'archive sweep after that, for each item of the archive (baseline: VACUUM FULL)';
const START_VARIATION = 0.05;
const OVERVIEW = ['/v1/status', '/v1/subscriptions', '/v1/sources', '/v1/traffic?range=day'];

export async function storedItems(tools: Tools, shape: Shape, count: number): Promise<void> {
  const { commands, baseline, sheet, sized } = tools;
  const [data, dump] = [commands.newPath('data'), commands.newPath('dump')];
  const start = () => startDeployment(tools, { kind: 'small', data, subscription: {} });
  const sweep = () => commands.operate(data, 'archive', 'sweep');
  const restoreDump = () => baseline.run('pg_restore', '--clean', dump);
  const contents = times(count, shape.make);
  const [singles, baselinePage] = shape === SHAPES.large ? [sized(30), 10] : [sized(400), 1_000];
  await commands.build();
  await baseline.empty();

  await using first = await start();
  const inRedis = await measureIn(tools, first);
  for (const ask of [baseline.ask, first.ask]) await saveStream(ask, contents);
  await sweep();
  const idsAt = (ask: Ask) => readPages(ask, '/v1/items?limit=1000', count);
  const [ourIds, otherIds] = [await idsAt(first.ask), times(count, (n) => `${n + 1}`)];
  const storedIn = ({ ask }: Deployment) => ({
    contents,
    singles,
    baselinePage,
    ids: new Map([
      [ask, ourIds],
      [baseline.ask, otherIds],
    ]),
  });
  await reads(tools, first, inRedis, storedIn(first), 'Redis');
  await pagesOfOperators(first, inRedis, sized(30));

  const backup = commands.newPath('backup');
  await inRedis.jobs(
    'archive verify (baseline: zstd -t)',
    count,
    () => commands.operate(data, 'archive', 'verify'),
    () => commands.run(['find', join(data, 'archive'), '-name', '*.zst', '-exec', 'zstd', '-qt', '{}', '+']),
  );
  await inRedis.jobs(
    'backup (baseline: pg_dump -Fc -Z1)',
    count,
    () => commands.operate(data, 'backup', backup),
    () => baseline.run('pg_dump', '-Fc', '-Z1', '-f', dump),
    { isNeeded: sheet.wants(RESTORE) || sheet.wants(REBUILD) },
  );
  await inRedis.jobs(
    RESTORE,
    count,
    () => commands.operate(commands.newPath('restored'), 'restore', backup),
    restoreDump,
  );

  // A rebuild brings back only the index.
  await first[Symbol.asyncDispose]();
  rmSync(join(data, 'redis'), { recursive: true });
  await using second = await start();
  if (sheet.wants(REBUILD)) {
    const seconds = second.startSeconds - first.startSeconds;
    // A start can vary by more than the rebuild takes, and such a ratio would flatter the mean.
    const isMeasured = seconds > START_VARIATION * first.startSeconds;
    const other = isMeasured ? await baselineSeconds(tools, restoreDump) : undefined;
    sheet.add(REBUILD, { count, seconds: { all: Math.max(0, seconds) }, baselineSeconds: other });
  }
  const inArchive = await measureIn(tools, second);
  const stored = storedIn(second);
  await reads(tools, second, inArchive, stored, 'archive');

  const erased = [...new Set(sampleOf([...contents.keys()], Math.ceil(singles / 2)))];
  const erase = (ask: Ask) =>
    forEach(erased, CONNECTIONS, (n) => ask('DELETE', `/v1/items/${stored.ids.get(ask)?.[n]}`));
  await inArchive.requests('DELETE, archive', erased.length, erase, { isNeeded: sheet.wants(SWEEP) });
  await inArchive.jobs(SWEEP, count, sweep, () => baseline.psql('VACUUM FULL items'));
}

/** These have no baseline. */
async function pagesOfOperators({ ask, instanceUrl }: Deployment, { jobs }: Measure, count: number): Promise<void> {
  const loading = (from: Ask, paths: readonly string[]) => () =>
    forEach(times(count, Number), 1, () => Promise.all(paths.map((path) => from('GET', path))));
  await jobs('/metrics', count, loading(askAt(instanceUrl), ['/metrics']));
  await jobs("the console's overview: status, subscriptions, sources, traffic", count, loading(ask, OVERVIEW));
  await jobs("the console's list of events", count, loading(ask, ['/v1/events']));
}
