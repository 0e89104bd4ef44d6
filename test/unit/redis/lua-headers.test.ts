// The header of each Lua script names its arguments and replies as the script does.
import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const DIRECTORY = new URL('../../../src/', import.meta.url);

/** The numbered names of a header, one list for each paragraph that begins with 1. */
function numberedLists(header: string): string[][] {
  const lists: string[][] = [];
  for (const [, number, name = ''] of header.matchAll(/^--\s+(\d+) (\w+)/gm)) {
    if (number === '1') lists.push([]);
    lists.at(-1)?.push(name);
  }
  return lists;
}

const wordsIn = (text: string, pattern: RegExp) => new Set([...text.matchAll(pattern)].map(([, word]) => word));

test.each(globSync('**/*.lua', { cwd: DIRECTORY, exclude: ['**/node_modules'] }))('%s', (script) => {
  const source = readFileSync(new URL(script, DIRECTORY), 'utf8').replace(/^#!.*\n/, '');
  const header = source.slice(0, source.search(/^[^-\n]/m));
  // A long list of arguments takes several statements.
  const body = source.slice(header.length).replaceAll(/ = (?:KEYS|ARGV)\[1\].*\nlocal /g, ', ');
  for (const names of numberedLists(header)) expect(body).toContain(names.join(', '));
  const returned = wordsIn(body, /return (?:(?:false, )?\{ |undecided\(requesters, )?'(\w+)'/g);
  expect(returned).toEqual(wordsIn(header, /^--\s+\{?'(\w+)'/gm));
});
