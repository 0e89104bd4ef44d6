// Finds the guards of a script. Each `if` of the scripts has its condition on one line, so this needs no parser.
import type { Site } from './guard.ts';

const FUNCTION = /^(?:local )?function ([\w.]+)/;
const BOOLEAN = /^(\s*local is[A-Z]\w* = )(.+ (?:and|or) .+)$/;
const IF = /^(\s*(?:else)?if )(.+?) then(?: (.*))?$/;
/** A guard looks at Redis, or compares ids. Other conditions only choose between the forms of a call. */
const LOOKS = /\bkeys\b|redis\.|isAfter|\b(is|has)[A-Z]|[<>]|~= [^']/;

/** The offsets of the parts of a condition between the operators that no parenthesis encloses. */
function operandsOf(condition: string, operator: ' and ' | ' or '): [start: number, end: number][] {
  const bounds: [number, number][] = [];
  let [start, depth] = [0, 0];
  for (const { 0: token, index } of condition.matchAll(/'[^']*'|[()]| and | or /g)) {
    depth += Number(token === '(') - Number(token === ')');
    if (token !== operator || depth > 0) continue;
    bounds.push([start, index]);
    start = index + token.length;
  }
  return [...bounds, [start, condition.length]];
}

/** Each alternative of an `if` that returns, each requirement of any other, and each part of a value whose name begins with "is". */
export function sitesInLua(file: string, text: string): Site[] {
  const sites: Site[] = [];
  let inFunction = '';
  for (const { 0: line, index } of text.matchAll(/^(?! *--).+/gm)) {
    inFunction = FUNCTION.exec(line)?.[1] ?? inFunction;
    const [, before = '', condition, body = ''] = IF.exec(line) ?? BOOLEAN.exec(line) ?? [];
    if (condition === undefined) {
      if (/\bif /.test(line)) throw new Error(`${file}: put "if" and "then" on a line that begins with it: ${line}`);
      continue;
    }
    const fires = body.startsWith('return') || operandsOf(condition, ' or ').length > 1;
    const at = index + before.length;
    for (const [start, end] of operandsOf(condition, fires ? ' or ' : ' and '))
      if (LOOKS.test(condition.slice(start, end))) sites.push({ inFunction, start: at + start, end: at + end, fires });
  }
  return sites;
}
