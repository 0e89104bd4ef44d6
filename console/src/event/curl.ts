// A request as a command for sh, bash or zsh. Every part of it can be a stranger's text.

export type CurlRequest = {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  /** Adds the key from the shell's ITEMS_API_KEY, never the one that is signed in. */
  readonly needsKey: boolean;
};

/** curl writes these itself. */
const OF_CONNECTION = new Set(['host', 'content-length', 'transfer-encoding', 'connection', 'expect']);
/** Linux allows 128 KiB for one argument. */
const MAX_ARGUMENT_BYTES = 100_000;
/** A terminal acts on control characters when they are pasted, also between quotes. */
const CONTROLS = /[^\P{Cc}\n]/gu;

const octal = (char: string): string =>
  Array.from(new TextEncoder().encode(char), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');

const quoted = (text: string): string =>
  `'${text.replaceAll("'", `'\\''`).replaceAll(CONTROLS, (char) => `'"$(printf '${octal(char)}')"'`)}'`;

/** Null if the bytes are not UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** In lines, because a terminal cuts long ones. */
function base64Of(bytes: Uint8Array): string {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 57) lines.push(btoa(String.fromCodePoint(...bytes.subarray(at, at + 57))));
  return lines.join('\n');
}

export function curlFor({ method, url, headers, body, needsKey }: CurlRequest): string {
  const lines = [`curl --globoff --request ${quoted(method)} ${quoted(url)}`];
  if (needsKey) lines.push('--header "authorization: Bearer $ITEMS_API_KEY"');
  for (const [name, value] of Object.entries(headers)) {
    // To curl, `name:` means to leave a header out, and `name;` to send it empty.
    if (!OF_CONNECTION.has(name)) lines.push(`--header ${quoted(value === '' ? `${name};` : `${name}: ${value}`)}`);
  }
  if (body.length === 0) return lines.join(' \\\n  ');
  if (headers['content-type'] === undefined) lines.push("--header 'content-type:'");
  const text = body.length > MAX_ARGUMENT_BYTES ? null : textOf(body);
  // With other options than --data-raw, a body that begins with @ would name a file to send.
  if (text !== null && text.search(CONTROLS) === -1) return [...lines, `--data-raw ${quoted(text)}`].join(' \\\n  ');
  return `printf %s '${base64Of(body)}' | base64 --decode | ${[...lines, '--data-binary @-'].join(' \\\n  ')}`;
}
