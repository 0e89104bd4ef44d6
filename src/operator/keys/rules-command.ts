// `npm run key -- rules`: shows and changes the JSON Schema and the rate limit of a client.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { applyEdits, modify } from 'jsonc-parser';
import { FileError, jsonIn, readTextFile } from '../../lib/json-file/json-file.ts';
import { rateRuleOf } from '../../lib/json-file/rate-rule.ts';
import { inSpace, nameIn } from '../../model/space.ts';
import { clientEntriesIn, type ClientEntry, clientEntry, withNumbers } from '../../features/auth/client-file.ts';
import { clientsPathFor, SCHEMA_MODES } from '../../features/auth/client-rules.ts';
import { EMPTY_KEY_FILE, fullNameOf, readKeyFile } from '../../features/auth/key-file.ts';
import { compileSchema } from '../../features/auth/schema/compile-schema.ts';
import { about, KeyUsageError } from './key-errors.ts';
import { replaceFile } from './replace-file.ts';

type Options = Partial<Record<'space' | 'schema' | 'schema-mode' | 'rate-limit' | 'burst', string>>;

/** The value that removes a rule. */
const NONE = 'none';
const EMPTY = '{\n  "clients": {}\n}\n';

/** Throws `KeyUsageError` and `FileError`. */
export function runRules(keyPath: string, client: string, options: Options, cwd: string): string {
  const path = clientsPathFor(keyPath);
  const change = changeIn(options, cwd);
  const { keys } = about(keyPath, () => (existsSync(keyPath) ? readKeyFile(keyPath) : EMPTY_KEY_FILE));
  const find = (text: string | null) => {
    const entries = clientEntriesIn(text ?? EMPTY);
    const name = nameAmong([...keys.map(fullNameOf), ...entries.keys()], client, options.space);
    return { name, entry: entries.get(name) ?? {} };
  };
  if (Object.keys(change).length === 0) {
    const { name, entry } = about(path, () => find(existsSync(path) ? readTextFile(path) : null));
    return [sentenceFor(name, entry), ...(entry.schema ? [JSON.stringify(entry.schema, null, 2)] : [])].join('\n');
  }
  const { sentence } = about(path, () =>
    replaceFile(path, (before) => {
      const { name, entry } = find(before);
      const next = { ...entry, ...change };
      if (next.schema === undefined && change.schemaMode !== undefined)
        throw new KeyUsageError('--schema-mode needs a schema: add --schema FILE');
      if (next.schema === undefined) delete next.schemaMode;
      const kept = (next.schema ?? next.rateLimit) && next;
      const edits = modify(before ?? EMPTY, ['clients', name], kept, {
        formattingOptions: { insertSpaces: true, tabSize: 2 },
      });
      const text = applyEdits(before ?? EMPTY, edits);
      if (JSON.stringify(clientEntriesIn(text).get(name)) !== JSON.stringify(kept))
        throw new FileError(`it has "clients" or "${name}" twice; remove one`);
      return { text, sentence: sentenceFor(name, next) };
    }),
  );
  return `${sentence}\nChanged ${path}; instances that read this file apply it within seconds.`;
}

/** A client keeps its rules without an API key, so that a new key has them too. An empty `space` is the default one. */
function nameAmong(names: readonly string[], client: string, space: string | undefined): string {
  const isMeant = (name: string): boolean =>
    space === undefined ? nameIn(name) === client : name === inSpace(space, client);
  const [name, ...others] = new Set(names.filter(isMeant));
  if (name === undefined) throw new FileError(`there is no client ${inSpace(space, client)}: first create its API key`);
  if (others.length === 0) return name;
  throw new FileError(`${[name, ...others].join(' and ')} are different clients: add --space NAME, or --space ""`);
}

/** A field that is undefined removes its rule. */
function changeIn({ schema, 'schema-mode': mode, 'rate-limit': rate, burst }: Options, cwd: string): ClientEntry {
  const change: ClientEntry = {};
  if (schema !== undefined) change.schema = schema === NONE ? undefined : schemaIn(schema, cwd);
  if (mode !== undefined) {
    change.schemaMode = SCHEMA_MODES.find((known) => known === mode);
    if (change.schemaMode === undefined) throw new KeyUsageError(`--schema-mode takes ${SCHEMA_MODES.join(' or ')}`);
  }
  if (rate === NONE && burst === undefined) change.rateLimit = undefined;
  else if ((rate ?? burst) !== undefined) {
    const given = { perSecond: Number(rate), ...(burst !== undefined && { burst: Number(burst) }) };
    change.rateLimit = clientEntry.shape.rateLimit.safeParse(given).data;
    if (change.rateLimit === undefined) {
      throw new KeyUsageError(
        `--rate-limit takes ${NONE}, or a number a second from 0.001 to 1000000. With that number, --burst takes a whole one`,
      );
    }
  }
  return change;
}

/** JSON in place of a path is for a container, which does not see the files of its host. */
function schemaIn(given: string, cwd: string): ClientEntry['schema'] {
  const isInline = given.trimStart().startsWith('{');
  return about(isInline ? '--schema' : resolve(cwd, given), () => {
    const text = isInline ? given.trim() : readTextFile(resolve(cwd, given));
    jsonIn(text);
    const schema = withNumbers(text);
    compileSchema(schema);
    return schema as ClientEntry['schema'];
  });
}

function sentenceFor(name: string, { schema, schemaMode, rateLimit }: ClientEntry): string {
  const effect = schemaMode === 'report' ? 'are saved, and reported' : 'are rejected';
  const ofSchema = schema === undefined ? 'has no schema' : `has a schema: new items that violate it ${effect}`;
  const rate = rateRuleOf(rateLimit);
  const ofRate =
    rate === null
      ? 'It has no rate limit of its own'
      : `Each instance takes ${rate.perSecond} of its requests and items a second, and ${rate.burst} at once`;
  return `Client ${name} ${ofSchema}. ${ofRate}.`;
}
