// The sources file while it changes, and the series of its sources.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { openSources, watchSources } from '../../../src/app/open-sources.ts';
import { atEnd } from '../../support/ending.ts';
import { type Env, load, SENTINELS } from '../../support/load-config.ts';
import { recordedReporting } from '../../support/reporting.ts';
import { sourceWith } from '../../support/sources.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

let path = '';
beforeEach(() => {
  path = join(temporaryFolder('sources'), 'sources.json');
});

const write = (sources: object): void => writeFileSync(path, JSON.stringify({ sources }));

function open(env: Env = {}, areKeysRequired = false) {
  const reporting = recordedReporting();
  const opened = openSources(load({ ...SENTINELS, SOURCES_FILE: path, ...env }), () => areKeysRequired, reporting);
  atEnd(opened.stop);
  return { ...reporting, names: () => [...opened.entries().keys()] };
}

test('series begin at 0 with their source, and end with it', async () => {
  write({ gone: { verify: 'none', expectEvery: '1h' }, kept: { verify: 'none', expectEvery: '1m' } });
  const { series, metrics, names } = open();
  expect(await series('source="gone"')).toMatchObject({
    'source_deliveries_total{source="gone",outcome="failed"}': 0,
    'source_keys_missing_total{source="gone"}': 0,
    'source_expected_interval_seconds{source="gone"}': 3_600,
  });
  metrics.sourceWebhooks.inc({ source: 'kept', outcome: 'saved' });
  for (const source of ['gone', 'kept']) metrics.sourceLastWebhook.set({ source }, 5);

  write({ kept: { verify: 'none' } });
  await expect.poll(names).toEqual(['kept']);
  expect([await series('source="gone"'), await series('source_expected')]).toEqual([{}, {}]);
  // A change of the file must not hide that a source is silent.
  expect(await series('source="kept"')).toMatchObject({
    'source_deliveries_total{source="kept",outcome="saved"}': 1,
    'source_last_delivery_timestamp_seconds{source="kept"}': 5,
  });
});

test('a source is no longer named for its rejections when its secret changes, and the others still are', async () => {
  const secretOf = (name: string): string => join(path, '..', name);
  for (const name of ['one', 'two']) writeFileSync(secretOf(name), 'a secret of another account');
  write(Object.fromEntries(['one', 'two'].map((name) => [name, { verify: { scheme: 'github', secretFile: name } }])));
  const reporting = recordedReporting();
  const sourceWatch = watchSources(reporting.metrics, reporting.logger);
  atEnd(openSources(load({ ...SENTINELS, SOURCES_FILE: path }), () => false, { ...reporting, sourceWatch }).stop);
  for (let n = 0; n < 5; n++) for (const name of ['one', 'two']) sourceWatch.rejected(name);
  writeFileSync(secretOf('one'), 'the secret of the sender');
  await expect
    .poll(() => sourceWatch.problems)
    .toEqual([expect.objectContaining({ kind: 'source-rejections', name: 'two' })]);
});

test('the file can appear later, and its sources stay if it disappears', async () => {
  const { names, series } = open();
  expect(names()).toEqual([]);
  write({ shop: { verify: 'none' } });
  await expect.poll(names).toEqual(['shop']);
  rmSync(path);
  await expect.poll(() => series('SOURCES_FILE')).toEqual({ 'file_invalid{file="SOURCES_FILE"}': 1 });
  expect(names()).toEqual(['shop']);
});

test('an invalid file prevents the start', () => {
  writeFileSync(path, '{');
  expect(() => open()).toThrow(/^SOURCES_FILE: /);
});

test('a source must say how it is verified if other machines can post without an API key', () => {
  write({ shop: {} });
  const published = { AUTH: 'off', PUBLISH: '0.0.0.0' };
  expect(() => open(published)).toThrow(/verify/);
  expect([open(published, true).names(), open().names()]).toEqual([['shop'], ['shop']]);
});

test('a warning about a source is logged with its name', () => {
  write({ shop: { verify: 'none', headers: ['authorization'] }, other: { verify: 'none' } });
  expect(open().lines).toMatchObject([{ level: 'warn', source: 'shop', msg: expect.stringContaining('not stored') }]);
});

test('the last webhook of a source is a time in seconds, and its problems are warnings with its name', async () => {
  using _ = vi.spyOn(Date, 'now').mockReturnValue(1_800_000_000_000);
  const { metrics, logger, series, lines } = recordedReporting();
  const watch = watchSources(metrics, logger);
  watch.accepted(sourceWith({}), { headers: {} }, []);
  for (let n = 0; n < 5; n++) watch.rejected('one');
  expect(await series('source_last')).toEqual({
    'source_last_delivery_timestamp_seconds{source="one"}': 1_800_000_000,
  });
  expect(lines).toMatchObject([{ level: 'warn', source: 'one', msg: expect.stringContaining('rejected') }]);
});
