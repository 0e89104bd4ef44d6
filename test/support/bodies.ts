// Generated bodies of webhooks, whole and broken.
import fc from 'fast-check';
import { choices, jsonValues, spell } from './json-spelling.ts';

export type Sent = { readonly bytes: Buffer; readonly type: string };

const names = fc.constantFrom('id', 'a', 'events', 'sentAt', '*', '0', '', 'ä', '__proto__');
const words = fc.oneof(
  fc.constantFrom(
    '',
    '1',
    '1.0',
    '9007199254740993',
    'März',
    '日本',
    '\ufffd',
    '\ufeffa',
    'a b+c',
    '[1,2]',
    '[{"id":"x"},{"id":"y"}]',
    '{"a":[7]}',
  ),
  fc.string({ unit: 'grapheme', maxLength: 5 }),
);

/** Few names, so that paths find something. */
const { event } = fc.letrec((tie) => ({
  event: fc.oneof(
    { maxDepth: 3, depthSize: 'small' },
    fc.oneof(words, fc.integer(), fc.double({ noNaN: true, noDefaultInfinity: true }), fc.constantFrom(null, true)),
    { weight: 2, arbitrary: fc.array(tie('event'), { maxLength: 3 }) },
    { weight: 3, arbitrary: fc.dictionary(names, tie('event'), { maxKeys: 4 }) },
  ),
}));

export const jsonTexts: fc.Arbitrary<string> = fc.oneof(
  fc.tuple(jsonValues, choices).map(([value, choose]) => spell(value, choose)),
  {
    weight: 3,
    arbitrary: fc.tuple(event, fc.constantFrom(0, 1)).map(([value, indent]) => JSON.stringify(value, null, indent)),
  },
);

/** Every second text lacks something or has something too much. */
export const damaged = (texts: fc.Arbitrary<string>): fc.Arbitrary<string> =>
  fc.oneof(
    texts,
    fc
      .tuple(texts, fc.nat(), fc.nat(2), fc.constantFrom('', ...'"\\,:[]{}0-e%;= \r\n'.split(''), '\r\n', '\r\n--b0'))
      .map(([text, at, removed, added]) => {
        const start = at % (text.length + 1);
        return text.slice(0, start) + added + text.slice(start + removed);
      }),
  );

const escapedWords = fc.oneof(
  words.map(encodeURIComponent),
  words,
  fc.constantFrom('M%FCller', '%93%FA', '%', '%ff%c3%a4'),
);
const formTexts = fc
  .array(fc.tuple(names, escapedWords), { maxLength: 4 })
  .map((all) => all.map((field) => field.join('=')).join('&'));

const partTexts = fc
  .tuple(
    names,
    fc.constantFrom('', '', '; filename="a%22.txt"', "; filename*=utf-8''M%C3%A4rz", '; filename=a;'),
    fc.constantFrom(
      '',
      '',
      'Content-Type: Text/Plain\r\n',
      'content-type:text/plain; charset=koi8-r\r\n',
      'Content-Transfer-Encoding: base64\r\n',
    ),
    fc.oneof(words, fc.constantFrom('QUJD', 'Acg=', 'b0')),
  )
  .map(
    ([name, file, header, value]) =>
      `--b0\r\nContent-Disposition: form-data; name="${name}"${file}\r\n${header}\r\n${value}\r\n`,
  );
const multipartTexts = fc.array(partTexts, { maxLength: 4 }).map((parts) => `${parts.join('')}--b0--\r\n`);

const xmlTexts = fc
  .tuple(fc.constantFrom('UTF-8', 'ISO-8859-1', 'koi8-r', 'Shift_JIS', 'utf-16', 'none'), words)
  .map(([encoding, text]) => `<?xml version="1.0" encoding="${encoding}"?><a>${text}</a>`);

const encoded = (texts: fc.Arbitrary<string>): fc.Arbitrary<Buffer> =>
  fc
    .tuple(
      texts,
      fc.constantFrom('utf8', 'utf8', 'utf8', 'utf8', 'latin1', 'utf16le'),
      fc.constantFrom('', '', '', '\ufeff'),
    )
    .map(([text, encoding, mark]) => Buffer.from((encoding === 'latin1' ? '' : mark) + text, encoding));

const charsets = fc.constantFrom(
  '',
  '',
  '',
  '; charset=utf-8',
  '; charset=ISO-8859-1',
  ';charset="shift_jis"',
  '; charset=x',
);
const typed = (bytes: fc.Arbitrary<Buffer>, ...types: string[]): fc.Arbitrary<Sent> =>
  fc.record({
    bytes,
    type: fc.tuple(fc.constantFrom(...types), charsets).map(([type, charset]) => type && type + charset),
  });

const FORM = 'application/x-www-form-urlencoded';
const MULTIPART = 'multipart/form-data; boundary=b0';

export const multipartBodies = typed(encoded(damaged(multipartTexts)), MULTIPART);

export const anyBodies: fc.Arbitrary<Sent> = fc.oneof(
  {
    weight: 4,
    arbitrary: typed(
      encoded(fc.oneof(jsonTexts, damaged(jsonTexts))),
      '',
      'application/json',
      'a/b+json',
      'text/plain',
      FORM,
    ),
  },
  { weight: 2, arbitrary: typed(encoded(damaged(formTexts)), FORM, FORM, 'text/plain', '') },
  { weight: 2, arbitrary: multipartBodies },
  typed(encoded(xmlTexts), 'text/xml'),
  typed(
    fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes)),
    '',
    'image/png',
    FORM,
    MULTIPART,
    'multipart/form-data',
  ),
);
