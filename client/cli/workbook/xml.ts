// Parses the XML of one part of a workbook, as it is unpacked.
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { Parser } from 'saxen';
import { checkLimit } from './limits.ts';

/** Without namespace prefixes, which differ from writer to writer. */
export type Attributes = Readonly<Record<string, string | undefined>>;

export type XmlListener = {
  readonly open?: (name: string, attributes: () => Attributes) => void;
  readonly close?: (name: string) => void;
  readonly text?: (text: string) => void;
  /** Ends the reading early. */
  readonly hasEnough?: () => boolean;
};

/** Throws for invalid XML or bytes, and a `UsageError` above a limit. */
export async function readXml(chunks: AsyncIterable<Uint8Array>, listener: XmlListener): Promise<void> {
  const { open, close, text, hasEnough } = listener;
  let depth = 0;
  /** What the parser has got since the last tag, and still holds. */
  let heldLength = 0;
  const parser = new Parser()
    .on('openTag', (name, attributes) => {
      heldLength = 0;
      checkLimit('depth', ++depth);
      open?.(withoutPrefix(name), () => plainAttributes(attributes() || {}));
    })
    .on('closeTag', (name) => {
      heldLength = 0;
      depth--;
      close?.(withoutPrefix(name));
    })
    .on('text', (raw) => text?.(withoutEntities(raw)))
    .on('cdata', (raw) => text?.(raw))
    .on('error', ({ message }) => {
      throw new Error(`it is not valid XML (${message})`);
    });
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let xml = '';
  for await (const chunk of chunks) {
    decoder ??= new TextDecoder(getBOMEncoding(chunk) ?? 'utf-8', { fatal: true });
    xml += decoder.decode(chunk, { stream: true });
    // The parser scans what it holds again with each piece, so the pieces must grow with it.
    if (xml.length < heldLength) continue;
    heldLength += xml.length;
    parser.write(xml);
    xml = '';
    checkLimit('cellLength', heldLength);
    if (hasEnough?.() === true) return;
  }
  parser.write(xml + (decoder?.decode() ?? '')).end();
}

const withoutPrefix = (name: string): string => name.slice(name.indexOf(':') + 1);

function plainAttributes(raw: Readonly<Record<string, string>>): Attributes {
  const attributes: Record<string, string> = {};
  for (const name in raw) attributes[withoutPrefix(name)] = withoutEntities(raw[name] ?? '');
  return attributes;
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };
const MAX_CODE_POINT = 0x10_ff_ff;

/** saxen's own function cuts characters to 16 bits, which breaks emojis. */
function withoutEntities(raw: string): string {
  if (!raw.includes('&')) return raw;
  return raw.replaceAll(/&(amp|lt|gt|quot|apos|#\d+|#x[\da-fA-F]+);/g, (whole, name: string) => {
    const code = Number(name.replace('#', '0'));
    return ENTITIES[name] ?? (code <= MAX_CODE_POINT ? String.fromCodePoint(code) : whole);
  });
}
