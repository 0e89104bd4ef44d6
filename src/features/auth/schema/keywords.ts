// Replacements for the keywords of Ajv that are wrong for prices, or whose time grows faster than the content.
import type { FuncKeywordDefinition } from 'ajv';
import { RE2JS } from 're2js';
import type { Budget } from './budget.ts';
import { isObject } from './subschemas.ts';

/** Below `STEPS_PER_BYTE`, so that no pattern alone makes a small item too costly. */
const MAX_STEPS_PER_CHARACTER = 40;
const MAX_NAMED_LENGTH = 100;

/** Equal values have the same text. */
function textOf(value: unknown, budget: Budget | null): string {
  let text: string;
  if (Array.isArray(value)) text = `[${value.map((part) => textOf(part, budget)).join()}]`;
  else if (isObject(value)) {
    const names = Object.keys(value).toSorted();
    text = `{${names.map((name) => `${textOf(name, budget)}:${textOf(value[name], budget)}`).join()}}`;
  } else text = typeof value === 'string' ? JSON.stringify(value) : String(value);
  budget?.spend(4 + (text.length >> 4));
  return text;
}

const isPlain = (value: unknown): boolean => typeof value !== 'object' || value === null;

function isAmong(allowed: readonly unknown[], budget: Budget): (value: unknown) => boolean {
  const plain = new Set(allowed.filter(isPlain));
  const others = new Set(allowed.filter((one) => !isPlain(one)).map((one) => textOf(one, null)));
  return (value) => (isPlain(value) ? plain.has(value) : others.size > 0 && others.has(textOf(value, budget)));
}

function mustBe(allowed: readonly unknown[]): string {
  const named = allowed.map((one) => JSON.stringify(one)).join(' or ');
  return `must be ${named.length <= MAX_NAMED_LENGTH ? named : 'a value that the schema lists'}`;
}

/** From the shortest digits of the double, which are those that were sent unless they are over 15. */
function decimalOf(value: number): { readonly digits: bigint; readonly exponent: number } {
  const [mantissa = '', exponent] = value.toExponential().split('e');
  const [whole, fraction = ''] = mantissa.split('.');
  return { digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length };
}

/** In doubles, 19.99 / 0.01 is no integer. */
function isMultiple(value: number, divisor: number): boolean {
  if (!Number.isFinite(value)) return false;
  const [a, b] = [decimalOf(value), decimalOf(divisor)];
  const scale = 10n ** BigInt(Math.abs(a.exponent - b.exponent));
  return (a.exponent < b.exponent ? a.digits % (b.digits * scale) : (a.digits * scale) % b.digits) === 0n;
}

export const keywordsFor = (budget: Budget): (FuncKeywordDefinition & { keyword: string })[] => [
  {
    keyword: 'const',
    errors: false,
    compile: (only: unknown) => isAmong([only], budget),
    error: { message: ({ schema }) => mustBe([schema]) },
  },
  {
    keyword: 'enum',
    errors: false,
    compile: (allowed: unknown[]) => isAmong(allowed, budget),
    error: { message: ({ schema }) => mustBe(schema as unknown[]) },
  },
  {
    keyword: 'uniqueItems',
    type: 'array',
    errors: false,
    compile: (isWanted: boolean) => (list: unknown[]) =>
      !isWanted || new Set(list.map((one) => textOf(one, budget))).size === list.length,
    error: { message: 'must not have an element twice' },
  },
  {
    keyword: 'multipleOf',
    type: 'number',
    errors: false,
    compile: (divisor: number) => (value: number) => {
      budget.spend(20);
      return isMultiple(value, divisor);
    },
    error: { message: ({ schema }) => `must be a multiple of ${String(schema)}` },
  },
];

// In RE2, `\s` has only ASCII, and `.` also matches a carriage return.
const SPACE = String.raw`\t-\r \xa0\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff}`;
const NO_SPACE = String.raw`\x00-\x08\x0e-\x1f!-\x9f\xa1-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027}\x{202a}-\x{202e}\x{2030}-\x{205e}\x{2060}-\x{2fff}\x{3001}-\x{fefe}\x{ff00}-\x{10ffff}`;
const CLASSES: Readonly<Record<string, string>> = {
  '\\s': SPACE,
  '\\S': NO_SPACE,
  '.': String.raw`^\n\r\x{2028}\x{2029}`,
};

function inRe2(pattern: string): string {
  return RE2JS.translateRegExp(pattern).replaceAll(/\[(?:\\.|[^\\\]])*\]|\\.|\./gs, (part) => {
    if (part.startsWith('[')) return part.replaceAll(/\\./gs, (escape) => CLASSES[escape] ?? escape);
    return part in CLASSES ? `[${CLASSES[part]}]` : part;
  });
}

export type Pattern = { readonly test: (text: string) => boolean; readonly toString: () => string };

/** Matches like a `RegExp`, but never backtracks. Throws with the reason if that is not possible. */
export function linearPattern(pattern: string, budget: Budget): Pattern {
  const parts = pattern.match(/\[(?:\\.|[^\\\]])*\]|\\.|\(\?<?[=!]/gs) ?? [];
  if (parts.some((part) => /^(?:\(|\\[1-9k])/.test(part)))
    throw new Error(
      'lookaheads, lookbehinds and backreferences are not supported; combine patterns with allOf and not',
    );
  const compiled = RE2JS.compile(inRe2(pattern));
  // A pattern such as ^.{1,1000}$ is large, but reads a bounded part of the text, mostly in one way.
  const isBounded = /^\^(?:\[(?:\\.|[^\\\]])*\]|\\.|[^[\\*+|])*$/s.test(pattern) && !pattern.includes(',}');
  const stepsEach = (16 + compiled.programSize()) / (isBounded ? 128 : 16);
  if (stepsEach > MAX_STEPS_PER_CHARACTER) throw new Error('it is too large; limit the length with maxLength instead');
  return {
    test(text) {
      budget.spend(4 + text.length * stepsEach);
      return compiled.test(text);
    },
    // Ajv tells patterns apart by this.
    toString: () => pattern,
  };
}
