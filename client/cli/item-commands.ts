// items post, find, get, delete and stats.
import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import { MAX_MESSAGE_BYTES } from '../limits.ts';
import { type Command, type Context, EXIT, onlyArgument, textOf, UsageError } from './command.ts';

const CONTENT_USAGE = '(CONTENT | - | --file FILE | --json-content JSON)';
const CONTENT_HELP = `  -                   the text of standard input, byte for byte
  --file FILE         the text of a file, byte for byte
  --json-content JSON any JSON value
  --dedup-key KEY     identifies the item instead of its content
  --version-of KEY    the key of an object; the item is a duplicate only of its newest version
  --version VERSION   with --version-of: your own whole number or time; a lower one than before is outdated`;
const CONTENT_OPTIONS = {
  file: { type: 'string' },
  'json-content': { type: 'string' },
  'dedup-key': { type: 'string' },
  'version-of': { type: 'string' },
  version: { type: 'string' },
} as const;

export const isItemId = (text: string): boolean => /^(0|[1-9]\d{0,14})-(0|[1-9]\d{0,14})-(0|[1-9]\d{0,3})$/.test(text);

export const post: Command = {
  summary: 'Saves a content. A duplicate is a success: its item is the original.',
  usage: `${CONTENT_USAGE} [options]`,
  help: `${CONTENT_HELP}\n  --key KEY           Idempotency-Key: a call with the same key is the same request`,
  options: { ...CONTENT_OPTIONS, key: { type: 'string' } },
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, signal, values } = context;
    const key = textOf(values, 'key');
    const call = { signal, ...(key === undefined ? {} : { idempotencyKey: key }) };
    const { kind, item, contentDiffers, outdated, warnings } = await client.saveBody(await bodyOf(context), call);
    await output.json(output.isJson ? { outcome: kind, contentDiffers, outdated, warnings, item } : item);
    const remark = item.contentExpired ? ', and its content has expired' : '';
    const doubt = outdated ? 'outdated: this newer version is saved' : `${kind}, with another content`;
    if (!output.isJson) output.say(contentDiffers === true ? doubt : `${kind}${remark}`);
    if (!output.isJson) for (const { pointer, detail } of warnings ?? []) output.say(`Warning: ${pointer} ${detail}`);
    return EXIT.ok;
  },
};

export const find: Command = {
  summary: 'Finds the item with a content, and shows what the service compares.',
  usage: '(CONTENT | - | --file FILE | --json-content JSON | --dedup-key KEY) [options]',
  help: CONTENT_HELP,
  options: CONTENT_OPTIONS,
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, signal, values } = context;
    const key = textOf(values, 'dedup-key');
    const hasOnlyKey = key !== undefined && contentsGiven(context) === 0;
    const body = hasOnlyKey ? JSON.stringify({ dedupKey: key }) : await bodyOf(context);
    const found = await client.lookupBody(body, { signal, webhooks: true });
    const { item, kind, canonical, sha256 } = found;
    if (output.isJson) await output.json(found);
    else if (item !== null) await output.json(item);
    else if (values['version-of'] !== undefined) output.say('The object has no newest version with this content.');
    else if (key !== undefined) output.say(`No item of this client has the deduplication key ${JSON.stringify(key)}.`);
    else output.say(`No item without a deduplication key has this content: ${kind} ${canonical}\nSHA-256 ${sha256}`);
    return item === null ? EXIT.notFound : EXIT.ok;
  },
};

export const get: Command = {
  summary: 'Prints an item.',
  usage: 'ID [options]',
  help: '',
  options: {},
  deadlineSeconds: 60,
  async run(context) {
    const id = onlyArgument(context, 'ID');
    const item = await context.client.get(id, { signal: context.signal });
    if (item === null) return notFound(context, id);
    await context.output.json(item);
    if (!item.contentExpired) return EXIT.ok;
    context.output.say('The content of this item has expired.');
    return EXIT.notFound;
  },
};

export const erase: Command = {
  summary: 'Erases items for good, by their ids. Their contents can be saved again.',
  usage: 'ID… --yes [options]',
  help: '  --yes               it is meant\n\nIf an id does not exist, the others are still erased, and the exit code is 4.\n',
  options: { yes: { type: 'boolean', default: false } },
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, signal, values } = context;
    const ids = new Set(context.positionals);
    if (ids.size === 0) throw new UsageError('Give at least one ID.');
    const what = ids.size === 1 ? 'the item' : `${ids.size} items`;
    if (values['yes'] !== true) throw new UsageError(`This erases ${what} for good. Confirm with --yes.`);
    const erased = new Set((await client.deleteAll([...ids].filter(isItemId), { signal })).erased);
    let code: number = EXIT.ok;
    for (const id of ids) {
      if (!erased.has(id)) code = notFound(context, id);
      else if (output.isJson) await output.json({ id, deleted: true });
      else output.say(`Erased ${id}.`);
    }
    return code;
  },
};

export const stats: Command = {
  summary: 'Prints the totals since the first item.',
  usage: '[options]',
  help: '',
  options: {},
  deadlineSeconds: 60,
  async run({ client, output, signal, positionals }) {
    if (positionals.length > 0) throw new UsageError('items stats takes no arguments.');
    const totals = await client.stats({ signal });
    if (output.isJson) await output.json(totals);
    else for (const [name, value] of Object.entries(totals)) await output.line(`${name.padEnd(12)}${value}`);
    return EXIT.ok;
  },
};

function notFound({ output }: Context, id: string): number {
  output.say(`There is no item ${id}.`);
  return EXIT.notFound;
}

const contentsGiven = ({ values, positionals }: Context): number =>
  [values['file'], values['json-content'], ...positionals].filter((value) => value !== undefined).length;

/** The request body with the content from the command line. JSON is sent unchanged. */
async function bodyOf(context: Context): Promise<string> {
  const { values, positionals } = context;
  const file = textOf(values, 'file');
  const json = textOf(values, 'json-content');
  if (contentsGiven(context) !== 1) throw new UsageError('Give one of CONTENT, --file or --json-content.');
  if (json !== undefined) {
    try {
      JSON.parse(json);
    } catch {
      throw new UsageError('--json-content is not JSON.');
    }
  }
  const path = file ?? (positionals[0] === '-' ? '-' : undefined);
  const content = json ?? JSON.stringify(path === undefined ? positionals[0] : await textIn(path, context.signal));
  const [dedupKey, versionOf, version] = ['dedup-key', 'version-of', 'version'].map((name) => textOf(values, name));
  const keys = JSON.stringify({ dedupKey, versionOf, version });
  return `{"content":${content}${keys === '{}' ? '}' : `,${keys.slice(1)}`}`;
}

/** The text of a file, or of standard input for `-`. */
export async function textIn(path: string, signal: AbortSignal): Promise<string> {
  const name = path === '-' ? 'Standard input' : path;
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  const input = addAbortSignal(signal, path === '-' ? process.stdin : createReadStream(path));
  for await (const chunk of input as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > MAX_MESSAGE_BYTES) throw new UsageError(`${name} has more than ${MAX_MESSAGE_BYTES} bytes.`);
    chunks.push(chunk);
  }
  const bytes = Buffer.concat(chunks);
  if (!isUtf8(bytes)) throw new UsageError(`${name} is not UTF-8.`);
  return bytes.toString();
}
