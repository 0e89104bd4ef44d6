// The texts of an item that a search looks at. The filters in the archive are made of them: see `TERMS_VERSION` before you add one.
import { isUtf8 } from 'node:buffer';
import type { Content, ItemDetails, Original } from '../items/content.ts';

export type Searchable = {
  readonly content: Content;
  readonly details: ItemDetails;
  readonly original?: Pick<Original, 'query' | 'headers' | 'around'> | undefined;
};

export type SearchedText = { readonly place: 'content' | 'key' | 'request'; readonly text: string };

/** Each text without its escapes, and as it was sent: what looks like an escape may be none, as in `100%4711`. */
export function searchedTexts({ content, details, original }: Searchable): SearchedText[] {
  const headers = Object.entries({ ...details.headers, ...original?.headers }).map((header) => header.join(': '));
  return [
    ...bothWays('content', content.text, content.kind === 'string'),
    ...bothWays('key', details.dedupKey ?? '', false),
    ...bothWays('request', original?.query ?? '', true),
    ...bothWays('request', [...headers, ...(original?.around ?? [])].join('\n'), false),
  ];
}

function bothWays(place: SearchedText['place'], sent: string, mayBeForm: boolean): SearchedText[] {
  if (sent === '') return [];
  const plain = unescaped(mayBeForm ? sent.replaceAll('+', ' ') : sent);
  return (plain === sent ? [sent] : [plain, sent]).map((text) => ({ place, text }));
}

/** Those of JSON, of forms and addresses, and of XML. */
const ESCAPE =
  /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])|(?:%[\da-fA-F]{2})+|&(?:#\d{1,6}|#x[\da-fA-F]{1,5}|amp|lt|gt|quot|apos);/g;
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };
/** Such as an address in JSON in a form. */
const MAX_LEVELS = 3;

export function unescaped(text: string): string {
  let plain = text;
  for (let level = 0; level < MAX_LEVELS; level++) {
    const next = plain.replace(ESCAPE, meaningOf);
    if (next.length === plain.length) break;
    plain = next;
  }
  return plain;
}

function meaningOf(escape: string): string {
  if (escape.startsWith('\\')) return JSON.parse(`"${escape}"`) as string;
  if (escape.startsWith('%')) {
    const bytes = Buffer.from(escape.replaceAll('%', ''), 'hex');
    return bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1');
  }
  const name = escape.slice(1, -1);
  return ENTITIES[name] ?? String.fromCodePoint(Number(name.replace('#', '0')));
}
