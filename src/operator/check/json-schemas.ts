// JSON Schemas for editors, made from the definitions that validate the files.
import { z } from 'zod';
import { keyFile } from '../../features/auth/key-file.ts';
import { WRITTEN_FORMS } from '../../lib/json-file/json-file.ts';
import { fieldsOf } from '../../lib/json-file/schema-messages.ts';
import { sourceFile } from '../../features/sources/source-schema.ts';
import { subscriptionFile } from '../../features/delivery/subscription-file.ts';

type JsonSchema = z.core.JSONSchema.BaseSchema;

/** By the name of their file, without `.json`. */
export const jsonSchemas = (): Readonly<Record<'api-keys' | 'sources' | 'subscriptions', JsonSchema>> => ({
  'api-keys': ofFile(keyFile),
  sources: ofFile(sourceFile),
  subscriptions: ofFile(subscriptionFile),
});

function ofFile(definition: z.ZodType): JsonSchema {
  const schema = convert(definition);
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    // Visual Studio Code reads these two.
    allowComments: true,
    allowTrailingCommas: true,
    ...schema,
    properties: { $schema: { type: 'string' }, ...schema.properties },
  };
}

function convert(definition: z.ZodType): JsonSchema {
  const { $schema: _, ...schema } = z.toJSONSchema(definition, {
    target: 'draft-7',
    io: 'input',
    unrepresentable: 'any',
    override({ zodSchema, jsonSchema }) {
      const form = WRITTEN_FORMS.get(zodSchema);
      if (form !== undefined) {
        for (const name of Object.keys(jsonSchema)) Reflect.deleteProperty(jsonSchema, name);
        Object.assign(jsonSchema, convert(form));
      }
      if (zodSchema instanceof z.ZodObject && jsonSchema.properties !== undefined) {
        const written = fieldsOf(zodSchema);
        jsonSchema.properties = Object.fromEntries(
          Object.entries(jsonSchema.properties).filter(([name]) => written.includes(name)),
        );
      }
    },
  });
  return schema;
}
