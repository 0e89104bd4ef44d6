// The file with the receipt of `items erase`: writes it, shows it, and brings it up to date.
import { type FileHandle, open, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { existingOf, leftoversOf, type Receipt, RECEIPT_FORMAT, receiptText, withStatus } from '../erase-person.ts';
import { findItemsOf } from '../erase-source.ts';
import { canBeHurried, locationLines } from '../erasure.ts';
import { type Context, EXIT, UsageError } from './command.ts';
import { printable } from './search-command.ts';

const MAX_RECEIPT_BYTES = 1_048_576;
const HURRY =
  ' An operator can clean the archive and Redis at once with "./items erase --now". Without Docker, add --data and the folder of the data.';

/** Opens the file before the erasure, because afterwards no search can find the ids again. */
export async function writeReceipt(path: string, erase: () => Promise<Receipt>): Promise<Receipt> {
  const file = await openReceipt(path);
  try {
    const receipt = await erase();
    await file.writeFile(receiptText(receipt));
    return receipt;
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}

/** False if the erasure has left something. */
export async function showReceipt(context: Context, receipt: Receipt, path: string): Promise<boolean> {
  await show(context, receipt);
  context.output.say(`The receipt is ${path}. To bring it up to date: items erase --status ${path}`);
  // To keep an event is a choice of the reviewer, and no failure of the command.
  return leftoversOf({ ...receipt, remaining: [] }).length === 0;
}

/** A command that was killed has left an empty file. */
async function openReceipt(path: string): Promise<FileHandle> {
  const found = await stat(path).catch(() => null);
  return await open(path, found?.isFile() === true && found.size === 0 ? 'w' : 'wx').catch(
    ({ code }: NodeJS.ErrnoException) => {
      const why = code === 'EEXIST' ? 'exists already' : `cannot be written (${code})`;
      throw new UsageError(`The receipt ${path} ${why}. Name another file with --receipt. Nothing was erased.`);
    },
  );
}

export async function renew(context: Context, path: string): Promise<number> {
  const { client, signal, values, positionals } = context;
  if (
    positionals.length > 0 ||
    (values['source'] ?? values['only'] ?? values['history'] ?? values['receipt']) !== undefined
  )
    throw new UsageError('--status takes only the receipt.');
  const former = await readReceipt(path);
  const status = await client.erasureStatus({ at: former.at, signal });
  if (status.space !== former.space)
    throw new UsageError('The receipt is of another space than this API key, or than --space.');
  const receipt = withStatus(await checkedAgain(context, former), status);
  await show(context, receipt);
  // A crash must not cost the only list of the ids.
  await writeFile(`${path}.new`, receiptText(receipt), { mode: (await stat(path)).mode });
  await rename(`${path}.new`, path);
  return receipt.isComplete ? EXIT.ok : EXIT.failed;
}

async function checkedAgain(context: Context, receipt: Receipt): Promise<Receipt> {
  const { client, signal } = context;
  const { source } = receipt;
  if (source === undefined) return { ...receipt, returned: await existingOf(client, receipt.erased, signal) };
  await checkReadsAll(context);
  return { ...receipt, source: { ...source, left: (await findItemsOf(client, source.name, { signal })).ids.length } };
}

/** A listing for a key that reads only its own items is empty for others, which would look like a complete erasure. */
export async function checkReadsAll({ client, signal }: Context): Promise<void> {
  if (!(await client.access({ signal })).scopes.includes('items:read'))
    throw new UsageError('To find all items of a client, the API key needs the scope items:read.');
}

const isTexts = (list: unknown): boolean => Array.isArray(list) && list.every((text) => typeof text === 'string');

async function readReceipt(path: string): Promise<Receipt> {
  const found = await stat(path).catch(() => null);
  if (found?.isFile() !== true) throw new UsageError(`There is no file ${path}.`);
  const text = found.size > MAX_RECEIPT_BYTES ? '' : await readFile(path, 'utf8');
  try {
    const receipt = JSON.parse(text) as Receipt;
    const { format, at, erased, excluded, unreviewed, remaining = [], unsearched } = receipt;
    const kinds = receipt.locations.map(({ kind }) => kind);
    const texts = [at, receipt.source === undefined ? '' : receipt.source.name];
    if (format === RECEIPT_FORMAT && [texts, kinds, erased, excluded, unreviewed, remaining, unsearched].every(isTexts))
      return receipt;
  } catch {
    // Reported below.
  }
  throw new UsageError(`${path} is no receipt of an erasure, or one of a later version.`);
}

async function show({ output }: Context, receipt: Receipt): Promise<void> {
  if (output.isJson) await output.json(receipt);
  else await output.line(locationLines(receipt).join('\n'));
  const leftovers = leftoversOf(receipt).map(printable);
  const command = receipt.source === undefined ? '"items erase" with the texts' : '"items erase --source"';
  if (leftovers.length > 0) output.say([...leftovers, `Not complete: run ${command} again.`].join('\n'));
  else if (receipt.isComplete) output.say('Complete, except for what is out of reach.');
  else output.say(`Not complete yet.${canBeHurried(receipt) ? HURRY : ''}`);
}
