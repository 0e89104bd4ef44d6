// Forms, multipart forms and paths with generated inputs, against the parsers of Node. A stored key depends on each result.
import { isUtf8 } from 'node:buffer';
import { parse } from 'node:querystring';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Body, FORM_TYPE } from '../../../src/model/body/body.ts';
import { STEP_BYTES } from '../../../src/model/body/charsets.ts';
import { JsonValue, SMALL_JSON_BYTES } from '../../../src/model/body/json-value.ts';
import { pathOf } from '../../../src/model/json/json-pointer.ts';
import { hmacIn } from '../../../src/features/sources/signing/auth-scheme.ts';
import { signedPieces, textAt } from '../../../src/features/sources/signing/signed-text.ts';
import { itemsOf } from '../../../src/features/sources/webhook-items.ts';
import { jsonTexts, multipartBodies } from '../../support/bodies.ts';
import { expectLinearTime, fuzzRuns } from '../../support/fuzz.ts';
import { sourceWith, webhook } from '../../support/sources.ts';

const ESCAPES = '% %2 %26 %3D %41 %e4 %C3 %A4 %c3%a4 %93%fa %EF%BB%BF %00 %ed%a0%80'.split(' ');
const ASCII_PIECES = ['a', 'id', '7', '__proto__', '=', '=', '&', '&', '+', '\u0001', ...ESCAPES];
const textsOf = (pieces: readonly string[]) => fc.string({ unit: fc.constantFrom(...pieces), maxLength: 16 });
const forms = textsOf([...ASCII_PIECES, 'ä', '😀']);
const charsets = fc.constantFrom(null, 'koi8-r', 'shift_jis', 'utf-16le');

const orNull = (read: () => string): string | null => {
  try {
    return read();
  } catch {
    return null;
  }
};

/** UTF-8 if all escapes are, or else the charset, or else Latin-1. */
function unescaped(text: string, charset: string | null): string {
  const latin1 = text.replaceAll(/%([\da-f]{2})/gi, (_, code: string) => String.fromCharCode(parseInt(code, 16)));
  const inCharset = (): string => new TextDecoder(charset ?? '', { fatal: true }).decode(Buffer.from(latin1, 'latin1'));
  return orNull(() => decodeURIComponent(text)) ?? (/^[ -~]*$/.test(text) ? orNull(inCharset) : null) ?? latin1;
}

const formOf = (text: string, charset: string | null = null): Body =>
  Body.ofText(Buffer.from(text), charset === null ? FORM_TYPE : `${FORM_TYPE}; charset=${charset}`);
const byNode = (text: string, charset: string | null = null) =>
  parse(text, '&', '=', { maxKeys: 0, decodeURIComponent: (written) => unescaped(written, charset) });

test('a form has the fields that querystring finds, in the same order', () => {
  fc.assert(
    fc.property(forms, charsets, (text, charset) => {
      expect(formOf(text, charset).tree?.text).toBe(JSON.stringify(byNode(text, charset)));
    }),
    fuzzRuns(1_500),
  );
});

test('a long value is decoded like a short one, wherever a step ends', () => {
  fc.assert(
    fc.property(forms, charsets, fc.nat(20), (end, charset, before) => {
      const text = `a=${'x'.repeat(STEP_BYTES - before)}${end}`;
      expect(formOf(text, charset).tree?.text === JSON.stringify(byNode(text, charset))).toBe(true);
    }),
    fuzzRuns(15),
  );
});

test('a long body in another charset is decoded like a short one, wherever a step ends', () => {
  const samples = { shift_jis: '93fa', gb18030: '9439fc36', 'utf-16le': '3dd800de', 'windows-1252': '80' };
  fc.assert(
    fc.property(fc.constantFrom(...Object.entries(samples)), fc.nat(3), fc.nat(3), ([charset, hex], before, cut) => {
      const whole = Buffer.concat([Buffer.alloc(before, 'a'), Buffer.alloc(2 * STEP_BYTES + 4, hex, 'hex')]);
      const bytes = whole.subarray(0, whole.length - cut);
      const text = orNull(() => new TextDecoder(charset, { fatal: true }).decode(bytes)) ?? bytes.toString('latin1');
      expect(Body.ofRequest(bytes, `text/plain; charset=${charset}`).text === text).toBe(true);
    }),
    fuzzRuns(12),
  );
});

test('another value in a field changes only that field', () => {
  fc.assert(
    fc.property(forms, fc.constantFrom('a', 'id', 'A', ''), (text, name) => {
      const expected = Object.entries(byNode(text)).map(([own, value]) => [
        own,
        own !== name ? value : Array.isArray(value) ? value.map(() => '&ä') : '&ä',
      ]);
      expect(Object.entries(byNode(formOf(text).withField(name, '&ä')))).toEqual(expected);
    }),
    fuzzRuns(500),
  );
});

test('a signature covers the fields that URLSearchParams finds, sorted by name', () => {
  const way = hmacIn({ place: 'header', name: 'x' }, { signs: [{ place: 'form' }] });
  // Node garbles raw letters beside a wrong escape.
  const texts = fc.oneof(textsOf(ASCII_PIECES), textsOf(['ä', '😀', '%c3%a4', '+', '=', '&', 'a']));
  fc.assert(
    fc.property(texts, (body) => {
      const fields = new URLSearchParams(body);
      fields.sort();
      const sent = webhook({ body });
      const pieces = signedPieces(way, sent, { bytes: sent.bytes, url: '', secret: '' });
      expect(String(pieces?.[0])).toBe([...fields].flat().join(''));
    }),
    fuzzRuns(1_000),
  );
});

/** The fields as Node finds them; undefined if it rejects the form. */
async function partsByNode(text: string, type: string): Promise<unknown> {
  try {
    const form = await new Response(text, { headers: { 'content-type': type } }).formData();
    const fields: Record<string, unknown[]> = Object.create(null) as never;
    for (const [name, value] of form) {
      const field =
        typeof value === 'string' ? value : { filename: value.name, type: value.type, text: await value.text() };
      (fields[name] ??= []).push(field);
    }
    return Object.fromEntries(Object.entries(fields).map(([name, all]) => [name, all.length === 1 ? all[0] : all]));
  } catch {
    return undefined;
  }
}

test('a multipart form has the fields that Node finds', async () => {
  await fc.assert(
    fc.asyncProperty(multipartBodies, async ({ bytes, type }) => {
      const { text, tree } = Body.ofRequest(bytes, type);
      // Node overlooks half a line break in the headers of a part, in some places.
      fc.pre(!/\r(?!\n)|(?<!\r)\n/.test(text));
      expect(tree === null ? undefined : JSON.parse(tree.text)).toEqual(await partsByNode(text, type));
    }),
    fuzzRuns(1_500),
  );
});

function parsedAt(value: unknown, [step, ...rest]: readonly string[]): unknown[] {
  if (step === undefined) return [value];
  if (Array.isArray(value) && step === '*') return value.flatMap((one) => parsedAt(one, rest));
  const has = typeof value === 'object' && value !== null && Object.hasOwn(value, step);
  return has ? parsedAt((value as Record<string, unknown>)[step], rest) : [];
}

test('a path finds what JSON.parse has there, also in a large text and among many parts', () => {
  const paths = fc.array(fc.constantFrom('*', '*', '0', '1', '1001', 'id', 'a', 'ä', ''), { maxLength: 4 });
  const many = Array.from({ length: 1_001 }, (_, n) => n);
  const around = fc.constantFrom(
    (text: string) => text,
    (text: string) => `[ ${text} , ${text} ]`,
    (text: string) => `[${' '.repeat(SMALL_JSON_BYTES)}${text}]`,
    (text: string) => `[${many.join()},${text}]`,
    (text: string) => `{"a":0,${many.map((n) => `"${n}":0`).join()},"\\u0061":${text}}`,
  );
  fc.assert(
    fc.property(jsonTexts, around, fc.array(paths, { maxLength: 8 }), (inner, wrap, all) => {
      const text = wrap(inner);
      const [value, parsed] = [JsonValue.in(Buffer.from(text)), JSON.parse(text) as unknown];
      for (const path of all)
        expect(
          `[${value
            ?.at(path)
            .map((one) => JSON.stringify(JSON.parse(one.text)))
            .join()}]`,
        ).toBe(JSON.stringify(parsedAt(parsed, path)));
    }),
    fuzzRuns(200),
  );
});

const RULES = [{ items: 'body:/a' }, { dedupKey: 'body:/a' }, { ignore: ['/a'] }];
const sources = RULES.map((rules) => sourceWith({ verify: 'none', ...rules }));

/** All that a route does with a body. Each character stands for a byte. */
const readAs = (type: string, start: string, end: string) => (text: string) => {
  const sent = webhook({ body: Buffer.from(start + text + end, 'latin1'), headers: { 'content-type': type } });
  textAt(sent, { place: 'body', path: ['a'] });
  sent.body.withField('a', '1');
  for (const source of sources)
    expect(itemsOf(source, sent).every(({ item }) => isUtf8(Buffer.from(item.content.text)))).toBe(true);
};

const HEAD = '--b0\r\nContent-Disposition: form-data';
const MULTIPART = 'multipart/form-data; boundary=b0';

test.each<[string, readonly string[], (text: string) => unknown]>([
  ['a form', [...ASCII_PIECES, '\xe4', '[', '1,', ']'], readAs(`${FORM_TYPE}; charset=shift_jis`, '', '')],
  ['parts', [HEAD, '; name="a"\r\n\r\n', '\r\n', '\n', '--', 'b0', 'b', '\xe4'], readAs(MULTIPART, '', '\r\n--b0--')],
  [
    'the headers of a part',
    [';', ' ', '\t', 'name', '=', '*=', '"', '%22', 'utf-8', '\r\n', 'a:', 'Content-Type: a/b; charset='],
    readAs(MULTIPART, HEAD, '\r\n\r\n1\r\n--b0--'),
  ],
  ['a pointer', ['/', 'a', '~', '~0', '~1', '*'], pathOf],
])('%s takes no more than linear time, and never throws', (_name, pieces, read) => expectLinearTime(pieces, read));
