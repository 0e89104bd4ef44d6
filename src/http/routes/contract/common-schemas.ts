// Parts of many schemas.
import { z } from 'zod';

export const time = z.iso
  .datetime({ precision: 3 })
  .meta({ description: 'RFC 3339 in UTC with milliseconds.', override: { pattern: String.raw`\.\d{3}Z$` } });
export const count = (description: string) => z.int().min(0).meta({ description });

export const text = (description: string) => z.string().meta({ description });

/** For the lists whose cursor also has the name `next`. */
export const nextPage = (cursor: z.ZodString) => ({
  nextCursor: cursor.nullable().meta({ description: 'Send it as `cursor` to go on. Null at the end.' }),
  next: cursor.nullable().meta({ description: 'The same as `nextCursor`.' }),
});
