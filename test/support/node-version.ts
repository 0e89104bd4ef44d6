// Lets the code under test see another version of Node, until the test ends.
import { onTestFinished } from 'vitest';
import { whyNoBrotli } from '../../src/lib/node-version.ts';

export function pretendNode20(): void {
  const { versions } = process;
  Object.defineProperty(process, 'versions', { value: { ...versions, node: '20.20.2', brotli: '1.1.0' } });
  onTestFinished(() => void Object.defineProperty(process, 'versions', { value: versions }));
}

/** Leaves out the rows with `br` if the Node of the tests must not decode it. */
export const decodable = <const Row extends readonly unknown[]>(rows: Row[]): Row[] =>
  rows.filter((row) => !row.includes('br') || whyNoBrotli() === null);
