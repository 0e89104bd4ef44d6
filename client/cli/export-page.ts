// Cuts a page of an export into its lines. They stay the bytes that the service sent, and only the rest is parsed.
import { listAt, onOneLine } from '../json-parts.ts';
import { bytesOf, byteTextOf } from './byte-text.ts';

/** Like `JSON.parse`, but each of the `items` is a `ByteText` on one line. */
export function parsePage(response: Uint8Array): unknown {
  const text = byteTextOf(response);
  const name = text.search(/"items"\s*:\s*\[/);
  if (name === -1) throw new SyntaxError('the response has no items');
  const start = text.indexOf('[', name);
  const { elements, end } = listAt(text, start);
  const rest = JSON.parse(new TextDecoder().decode(bytesOf(`${text.slice(0, start)}[]${text.slice(end)}`))) as object;
  return { ...rest, items: elements.map(onOneLine) };
}
