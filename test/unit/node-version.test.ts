// Which runtimes may decode Brotli, and which get a warning.
import { expect, test } from 'vitest';
import { nodeWarning, whyNoBrotli } from '../../src/lib/node-version.ts';
import { NODE_VERSION } from '../../stack/node-image.ts';

const decodes = (node: string, brotli: string, sharesBrotli = false) =>
  whyNoBrotli({ node, brotli, sharesBrotli }) === null;

test('Brotli is decoded from the fixed version of each line on', () => {
  const nodes = ['22.23.4', '22.24.0', '24.22.1', '24.100.0', '26.12.1', '27.0.0'];
  const olderNodes = ['20.20.2', '22.23.3', '23.11.1', '24.9.9', '24.22.0', '25.99.0', '26.12.0'];
  expect([...nodes, ...olderNodes].filter((node) => decodes(node, '1.2.0'))).toEqual(nodes);
  const libraries = ['1.0.10', '1.1.1', '1.2.1', '1.3.0', '1.10.0', '2.0.0'];
  expect([...libraries, '0', '1.0.9', '1.1.0', '1.2.0'].filter((brotli) => decodes('20.20.2', brotli))).toEqual(
    libraries,
  );
});

test("the fix in Node does not count if Node loads the system's Brotli", () => {
  expect([decodes('24.24.0', '1.2.0', true), decodes('24.16.0', '1.2.1', true)]).toEqual([false, true]);
});

test('the images have every fix that we know of', () => {
  expect(
    nodeWarning(Date.parse('2027-01-09'), { node: NODE_VERSION, brotli: '1.2.0', sharesBrotli: false }),
  ).toBeNull();
});

test.each([
  ['20.20.2', '2027-01-02', /^Node 20.20.2 is out of support.*CVE-2026-111497/],
  ['25.9.0', '2027-01-02', /out of support/],
  ['22.23.4', '2027-04-30', /^Node 22.23.4 lacks the security fixes of 22.24.0\. Update Node/],
  ['22.24.0', '2027-04-30', /^$/],
  ['22.23.4', '2027-05-01', /out of support/],
  ['24.22.3', '2027-01-02', /lacks the security fixes of 24.24.0/],
  ['24.24.0', '2027-01-02', /^$/],
  ['24.24.0', '2028-05-01', /out of support/],
  ['26.1.0', '2027-01-02', /fixes of 26.15.1. Brotli \(br\) is turned off/],
  ['26.15.0', '2027-01-02', /lacks the security fixes of 26.15.1/],
  ['26.15.1', '2027-01-02', /^$/],
  ['27.0.0', '2027-06-01', /^$/],
])('the warning about Node %s on %s is %s', (node, day, warning) => {
  expect(nodeWarning(Date.parse(day), { node, brotli: '1.2.0', sharesBrotli: false }) ?? '').toMatch(warning);
});
