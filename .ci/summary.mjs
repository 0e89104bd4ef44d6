// node .ci/summary.mjs STATUS REPORT…: the slowest files, the failures and the totals of Vitest's JSON reports. Plain
// JavaScript, because it also runs when Node 24 could not be installed.
import { existsSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';

const SLOWEST = 20;
const LINES_OF_AN_ERROR = 8;
const [status, ...paths] = process.argv.slice(2);
const reports = paths.filter((path) => existsSync(path)).map((path) => JSON.parse(readFileSync(path, 'utf8')));
const total = (name) => reports.reduce((sum, report) => sum + report[name], 0);

const results = reports.flatMap(({ testResults }) => testResults);
const files = results
  .map(({ name, startTime, endTime }) => ({ name: relative('.', name), seconds: (endTime - startTime) / 1_000 }))
  .toSorted((a, b) => b.seconds - a.seconds);
if (files.length > 0) console.log('\n== The slowest files, from their first test to their last');
for (const { name, seconds } of files.slice(0, SLOWEST)) console.log(`${seconds.toFixed(0).padStart(5)} s  ${name}`);

// Once more at the end, because a CI service may show only the end of a long log.
const failures = results.flatMap(({ name, message, assertionResults }) =>
  assertionResults
    .filter((test) => test.status === 'failed')
    .map(({ fullName, failureMessages }) => [fullName, failureMessages.join('\n')])
    .concat(message ? [['outside of its tests', message]] : [])
    .map(([test, error]) => [`${relative('.', name)}: ${test}`, ...error.split('\n', LINES_OF_AN_ERROR)].join('\n  ')),
);
if (failures.length > 0) console.log(`\n== What failed\n${failures.join('\n')}`);

const [passed, failed] = [total('numPassedTests'), total('numFailedTests')];
const isGreen = status === '0' && failed === 0 && passed > 0;
// What failed outside of a test counts as one failure.
console.log(`${passed} passed, ${isGreen ? 0 : Math.max(failed, 1)} failed`);
process.exitCode = isGreen ? 0 : 1;
