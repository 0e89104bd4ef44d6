import { expect, test } from 'vitest';
import { Findings, findingsOf } from '../../../src/app/findings.ts';
import { recordedReporting } from '../../support/reporting.ts';

test('the problems of all features make one list, and each is logged once unless its feature does that', async () => {
  const { logger, lines } = recordedReporting();
  const findings = new Findings(logger);
  let held = ['the disk is full'];
  findings.addUnlogged(async () => findingsOf('archive', ['no archiver']));
  findings.addOfStore(() => ['memory', 'eviction'].map((kind) => ({ kind, effect: 'warns', text: kind })));
  findings.add(() => findingsOf('holding', held));
  expect(await findings.all()).toEqual([
    { kind: 'archive', name: null, text: 'no archiver' },
    { kind: 'memory', name: null, text: 'memory' },
    { kind: 'setup', name: 'eviction', text: 'eviction' },
    { kind: 'holding', name: null, text: 'the disk is full' },
  ]);
  for (held of [held, held, [], held]) findings.logNew();
  expect(lines).toMatchObject([
    { level: 'warn', kind: 'memory' },
    { level: 'warn', kind: 'eviction' },
    { level: 'error', msg: 'the disk is full' },
    { level: 'error', msg: 'the disk is full' },
  ]);
});
