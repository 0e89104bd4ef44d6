// The fields of a form. `URLSearchParams` knows only UTF-8, and older senders escape the bytes of other charsets.

/** The Content-Type with the charset that a field of the form names, as those of PayPal do. */
export function typeOfForm(form: string, contentType: string): string {
  const named = /(?:^|&)(?:charset|_charset_)=([\w-]{1,40})/.exec(form)?.[1];
  return named === undefined || /charset="?(?!utf-?8)\w/i.test(contentType) ? contentType : `; charset=${named}`;
}

export function fieldOf(written: string, contentType: string): [name: string, value: string] {
  const [name = '', ...value] = written.split('=');
  return [unescaped(name, contentType), unescaped(value.join('='), contentType)];
}

function unescaped(written: string, contentType: string): string {
  const text = written.replaceAll('+', ' ');
  try {
    return decodeURIComponent(text);
  } catch {
    const decoder = decoderFor(/charset="?([\w-]+)/i.exec(contentType)?.[1] ?? 'latin1');
    // With the ASCII characters, because the second byte of a letter can be one, as in Shift JIS.
    return text.replaceAll(/[ -~]+/g, (run) => decoder.decode(bytesOf(run)));
  }
}

const bytesOf = (run: string): Uint8Array =>
  Uint8Array.from(run.match(/%[\da-f]{2}|./gi) ?? [], (part) =>
    part.length === 1 ? part.charCodeAt(0) : parseInt(part.slice(1), 16),
  );

function decoderFor(charset: string) {
  try {
    return new TextDecoder(charset);
  } catch {
    return new TextDecoder('latin1');
  }
}
