// The file with the rules of clients.
import { parse } from 'jsonc-parser';
import { z } from 'zod';
import { FileError, parseFile } from '../../lib/json-file/json-file.ts';
import { rateEntry, rateRuleOf } from '../../lib/json-file/rate-rule.ts';
import { type ClientRules, SCHEMA_MODES } from './client-rules.ts';
import { clientName } from './key-file.ts';
import { compileSchema, type ContentCheck } from './schema/compile-schema.ts';

const fullName = z
  .string()
  .refine(
    (name) => name.split('/').length <= 2 && name.split('/').every((part) => clientName.safeParse(part).success),
    'must be the name of a client, or SPACE/NAME',
  );

export const clientEntry = z.strictObject({
  schema: z.record(z.string(), z.unknown()).optional(),
  schemaMode: z.enum(SCHEMA_MODES).optional(),
  rateLimit: rateEntry('requests and items').optional(),
});
export type ClientEntry = z.output<typeof clientEntry>;

const clientFile = z.strictObject({ clients: z.record(fullName, clientEntry) });

/** Unlike `jsonIn`, it leaves a long number such as the largest 64-bit integer a number. The syntax must be valid. */
export const withNumbers = (text: string): unknown => parse(text, [], { allowTrailingComma: true });

/** Does not look into the schemas. Throws `FileError`. */
export function clientEntriesIn(text: string): Map<string, ClientEntry> {
  parseFile(clientFile, text);
  return new Map(Object.entries((withNumbers(text) as z.output<typeof clientFile>).clients));
}

/** Returns a reader for the versions of the file, which compiles only the schemas that are new. It throws `FileError`. */
export function clientRulesReader(): (text: string) => Map<string, ClientRules> {
  let known = new Map<string, ContentCheck>();
  return (text) => {
    const used = new Map<string, ContentCheck>();
    const rules = new Map<string, ClientRules>();
    const mistakes: string[] = [];
    const checkFor = (schema: object): ContentCheck => {
      const json = JSON.stringify(schema);
      const check = used.get(json) ?? known.get(json) ?? compileSchema(schema);
      used.set(json, check);
      return check;
    };
    for (const [name, { schema, schemaMode: mode = 'reject', rateLimit }] of clientEntriesIn(text)) {
      try {
        rules.set(name, {
          schema: schema ? { mode, check: checkFor(schema) } : null,
          rateLimit: rateRuleOf(rateLimit),
        });
      } catch (error) {
        if (!(error instanceof FileError)) throw error;
        mistakes.push(`clients.${name}.schema: ${error.message}`);
      }
    }
    if (mistakes.length > 0) throw new FileError(mistakes.join('\n'));
    known = used;
    return rules;
  };
}
