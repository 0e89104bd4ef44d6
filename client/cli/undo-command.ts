// items undo: erases what the imports of a file have saved.
import { readFile, rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { type Command, EXIT, onlyArgument, textOf, UsageError } from './command.ts';
import { lockImport } from './import-lock.ts';
import { readState, savedIdsPath, withSpace } from './import-state.ts';

export const undoImport: Command = {
  summary: 'Erases the items that imports of a file have saved. Duplicates that existed before stay.',
  usage: 'FILE --yes [options]',
  help: `  --yes               erase them; without it, only their number is shown
  --state FILE        the one of the import (FILE.items-import.json)`,
  options: { yes: { type: 'boolean', default: false }, state: { type: 'string' } },
  deadlineSeconds: 120,
  async run(context) {
    const { client, output, signal, url, values } = context;
    const path = resolve(onlyArgument(context, 'FILE'));
    const statePath = textOf(values, 'state') ?? `${path}.items-import.json`;
    await using _ = await lockImport(`${statePath}.lock`);
    const state = await readState(statePath);
    if (state === null) throw new UsageError(`There is no import of ${path} to undo: ${statePath} is missing.`);
    if (state.url !== url) throw new UsageError(`The import used the service at ${state.url}. Use --url ${state.url}.`);
    // Without --space, the import ran in the space of its API key, which an admin must name.
    if (state.space !== undefined && state.space !== context.space)
      throw new UsageError(`The import ran ${withSpace(state)}. Undo it the same way.`);
    const idsPath = savedIdsPath(statePath);
    // The file can be longer, if the import was killed while it wrote.
    const idsBytes = state.savedIdsBytes ?? 0;
    const text = idsBytes === 0 ? '' : (await readFile(idsPath, 'latin1')).slice(0, idsBytes);
    const ids = text.split('\n').slice(0, -1);
    const { savedElsewhere } = state;
    if (savedElsewhere !== undefined)
      output.say(
        `Items that were saved in other spaces stay: ${savedElsewhere}. Erase them in their spaces, with "items erase" or "items delete".`,
      );
    if (values['yes'] !== true) throw new UsageError(`This erases ${ids.length} items for good. Add --yes.`);
    const { erased, absent } = await client.deleteAll(ids, { signal });
    const counts = { erased: erased.length, absent: absent.length };
    if (output.isJson) await output.json(counts);
    // The items of another space are absent too, and only these files have their ids.
    if (counts.erased === 0 && counts.absent > 0) {
      output.say(
        `None of the ${counts.absent} items was found. They are gone, or this API key cannot reach them. An admin names their space with --space.`,
      );
      return EXIT.notFound;
    }
    await rm(idsPath, { force: true });
    await rm(statePath, { force: true });
    if (!output.isJson)
      output.say(`${counts.erased} items erased${counts.absent === 0 ? '' : `, ${counts.absent} were gone before`}.`);
    return EXIT.ok;
  },
};
