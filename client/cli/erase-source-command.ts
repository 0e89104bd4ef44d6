// items erase --source: erases all items of a client or webhook source, and writes the receipt.
import { hash } from 'node:crypto';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { receiptName } from '../erase-person.ts';
import { eraseSource, findItemsOf } from '../erase-source.ts';
import { type Context, EXIT, textOf, UsageError } from './command.ts';
import { checkReadsAll, showReceipt, writeReceipt } from './erase-receipt.ts';
import { isAtTerminal, questions } from './erase-review.ts';
import { isItemId } from './item-commands.ts';
import { showProgress } from './search-command.ts';

const SOURCE_NAME = /^[a-z0-9][a-z0-9._-]{0,63}$/;

const counted = (count: number): string => (count === 1 ? '1 item' : `${count} items`);

const onFound = (count: number): void => showProgress(`Found ${count}`);

export async function eraseAllOf(context: Context, name: string): Promise<number> {
  const { client, output, positionals, signal, url, values } = context;
  if (positionals.length > 0 || (values['only'] ?? values['history']) !== undefined)
    throw new UsageError('--source erases all items of a client, so it takes no TEXT, --only or --history.');
  if (!SOURCE_NAME.test(name))
    throw new UsageError('--source needs the name of a client or source, without its space. Name that with --space.');
  // First, so that a missing scope shows before a long search.
  const { at, space } = await client.erasureStatus({ signal });
  await checkReadsAll(context);
  const found = await findItemsOf(client, name, { signal, onProgress: onFound }).finally(() => showProgress(''));
  const where = space === null ? name : `${name} in the space ${space}`;
  const what = `${counted(found.ids.length)} of ${where}, with its history and rejections`;
  if (values['yes'] !== true && !(await confirmed(context, name, what))) {
    output.say('Nothing was erased.');
    return EXIT.usage;
  }

  // No listing finds an erased item again, but an interruption can leave its errors in a subscription.
  const idsPath = `erasure-${name}-${hash('sha256', JSON.stringify([url, space])).slice(0, 8)}.progress`;
  const ids = [...new Set([...(await readIds(idsPath)), ...found.ids])];
  const path = textOf(values, 'receipt') ?? receiptName(at);
  const receipt = await writeReceipt(path, async () => {
    await writeFile(`${idsPath}.tmp`, ids.join('\n'), { mode: 0o600, flush: true });
    await rename(`${idsPath}.tmp`, idsPath);
    const onProgress = (count: number): void => showProgress(`Erased ${count} of ${ids.length}`);
    try {
      return await eraseSource(client, name, { ...found, ids }, { signal, onProgress }).finally(() => showProgress(''));
    } catch (error) {
      output.say('Stopped while erasing. To finish, and to get the receipt, repeat the command in this folder.');
      throw error;
    }
  });
  await rm(idsPath, { force: true });
  output.say(ids.length === 0 ? `No item of ${where} was found.` : `Erased ${counted(ids.length)} of ${where}.`);
  if (!(await showReceipt(context, receipt, path))) return EXIT.failed;
  return ids.length === 0 ? EXIT.notFound : EXIT.ok;
}

async function confirmed({ signal }: Context, name: string, what: string): Promise<boolean> {
  if (!isAtTerminal()) throw new UsageError(`This erases ${what} for good. Confirm with --yes.`);
  using asking = questions(signal);
  return (await asking.answerTo(`This erases ${what} for good. Type ${name} to confirm: `)) === name;
}

/** Those of an interrupted run. */
async function readIds(path: string): Promise<string[]> {
  try {
    return (await readFile(path, 'latin1')).split('\n').filter(isItemId);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
