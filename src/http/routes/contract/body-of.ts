// The types that handlers take from the schemas.
import type { z } from 'zod';

type DeepReadonly<T> = T extends object ? { readonly [Name in keyof T]: DeepReadonly<T[Name]> } : T;

/** What a handler may send for a schema. */
export type BodyOf<Schema extends z.ZodType> = DeepReadonly<z.output<Schema>>;

/** A body without the field that has items. Those are added as text, so that their contents keep their bytes. */
export type RestOf<Schema extends z.ZodType, Field extends keyof BodyOf<Schema>> = Omit<BodyOf<Schema>, Field>;
