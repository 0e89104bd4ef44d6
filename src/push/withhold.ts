// Takes our credentials out of the answer of an endpoint. Error pages quote the request, escaped in their own way, or only a part
// of it. So the answer is unescaped, and each run of characters that a credential has too is replaced.

/** Shorter runs could be words. A shorter credential is found as a whole. */
const RUN_LENGTH = 12;
/** Of a credential at the end of an answer, which may be cut off. */
const MIN_START_LENGTH = 4;
/** Such as an address in JSON in HTML. */
const MAX_LEVELS = 3;

const ESCAPE =
  /%([\da-f]{2})|\\u([\da-f]{4})|\\x([\da-f]{2})|&#x([\da-f]{1,4});|&#(\d{1,5});|&([a-z]{2,6});|\\([^a-z\d]|[nr])|[^]/gi;
const HALF_ESCAPE_AT_END = /(?:%[\da-f]?|\\(?:[ux][\da-f]{0,3})?|&#?\w{0,6}|\ufffd)$/i;
/** The names that HTML has for signs of ASCII. */
const SIGNS = String.raw`amp & lt < gt > quot " apos ' plus + sol / bsol \ equals = colon : semi ; comma , period . excl ! quest ? num #
  dollar $ percnt % ast * commat @ lowbar _ lpar ( rpar ) lsqb [ rsqb ] lcub { rcub } lbrace { rbrace } verbar | vert | Hat ^`;
const ENTITIES = new Map(Array.from(SIGNS.matchAll(/(\w+) (\S)/g), ([, name, sign]) => [name, sign]));
/** Forms have + for a space, base64 has two alphabets, and long lines of it are broken. */
const SAME_AS: Readonly<Record<string, string>> = { ' ': '+', '-': '+', _: '/', '\n': '', '\r': '' };

/** A text, and where each of its characters begins in the answer. The last offset is the end. */
type View = { readonly text: string; readonly offsets: readonly number[] };

type Known = { readonly runs: Set<string>; readonly runLengths: Set<number>; readonly starts: Set<string> };
const knownOf = new WeakMap<readonly string[], Known>();

/** The answer with `(withheld)` for each credential, or part of one. */
export function withoutCredentials(answer: string, credentials: readonly string[]): string {
  if (credentials.length === 0) return answer;
  const { runs, runLengths, starts } = knownOf.get(credentials) ?? learn(credentials);
  const isSecret = new Uint8Array(answer.length);
  for (const view of viewsOf(answer)) {
    const { text, offsets, ends } = simplified(view);
    for (const length of runLengths) {
      for (let at = 0; at + length <= text.length; at++) {
        if (runs.has(text.slice(at, at + length))) isSecret.fill(1, offsets[at], ends[at + length - 1]);
      }
    }
    for (const end of [text.length, text.replace(HALF_ESCAPE_AT_END, '').length]) {
      for (let at = Math.max(0, end - RUN_LENGTH); at < end; at++)
        if (starts.has(text.slice(at, end))) isSecret.fill(1, offsets[at]);
    }
  }
  if (!isSecret.includes(1)) return answer;
  return Array.from(isSecret, (is, at) => (is === 0 ? answer[at] : isSecret[at - 1] === 1 ? '' : '(withheld)')).join(
    '',
  );
}

function learn(credentials: readonly string[]): Known {
  const known: Known = { runs: new Set(), runLengths: new Set(), starts: new Set() };
  for (const credential of credentials) {
    for (const { text } of spellingsOf(credential).flatMap(viewsOf).map(simplified)) {
      const length = Math.min(RUN_LENGTH, text.length);
      if (length < MIN_START_LENGTH) continue;
      known.runLengths.add(length);
      for (let at = 0; at + length <= text.length; at++) known.runs.add(text.slice(at, at + length));
    }
    // The name of a scheme or a user comes first in these, and what follows is a credential of its own.
    const spellings = spellingsOf(credential).filter((spelling) => !/^[\w.@-]+[ :].{8}/.test(spelling));
    for (const { text } of spellings.flatMap(viewsOf).map(simplified)) {
      for (let length = MIN_START_LENGTH; length < RUN_LENGTH; length++) known.starts.add(text.slice(0, length));
    }
  }
  knownOf.set(credentials, known);
  return known;
}

/** In base64, the spelling depends on how many bytes come before, and the characters at both ends on the neighbours. */
function spellingsOf(credential: string): string[] {
  const bytes = Buffer.from(credential);
  const inside = [0, 1, 2].map((before) =>
    Buffer.concat([Buffer.alloc(before), bytes])
      .toString('base64')
      .slice(Math.ceil((before * 4) / 3), Math.floor(((before + bytes.length) * 4) / 3)),
  );
  return [credential, bytes.toString('latin1'), bytes.toString('hex'), bytes.toString('base64'), ...inside];
}

/** The text as it is, and after each level of escapes. An escaped byte becomes one character. */
function viewsOf(answer: string): View[] {
  let view: View = { text: answer, offsets: Array.from({ length: answer.length + 1 }, (_, at) => at) };
  const views = [view];
  while (views.length <= MAX_LEVELS && /[%\\&]/.test(view.text)) {
    const outer = view.offsets;
    const offsets: number[] = [];
    let text = '';
    for (const match of view.text.matchAll(ESCAPE)) {
      const meaning = meaningOf(match);
      text += meaning;
      for (let i = 0; i < meaning.length; i++) offsets.push(outer[match.index + i] as number);
    }
    if (text.length === view.text.length) break;
    views.push((view = { text, offsets: [...offsets, answer.length] }));
  }
  return views;
}

function meaningOf([written, byte, unit, short, hex, decimal, name, sign]: RegExpExecArray): string {
  const code = byte ?? unit ?? short ?? hex;
  if (code !== undefined) return String.fromCharCode(parseInt(code, 16));
  if (decimal !== undefined) return String.fromCharCode(Number(decimal));
  if (sign !== undefined) return /[nr]/i.test(sign) ? '\n' : sign;
  return ENTITIES.get(name) ?? written;
}

/** Without what differs between spellings. Characters are left out, so each has its own end. */
function simplified(view: View): View & { readonly ends: readonly number[] } {
  const ends: number[] = [];
  const offsets: number[] = [];
  let text = '';
  for (let at = 0; at < view.text.length; at++) {
    const char = view.text.charAt(at);
    const same = SAME_AS[char] ?? char.toLowerCase().charAt(0);
    text += same;
    if (same === '') continue;
    offsets.push(view.offsets[at] as number);
    ends.push(view.offsets[at + 1] as number);
  }
  return { text, offsets, ends };
}
