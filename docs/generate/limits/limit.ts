// A row of docs/reference/limits.md. Its value comes from the constant or setting that the code enforces.
import { settingsSchema } from '../../../src/app/settings.ts';

export type Limit = {
  /** What is limited, such as "Items in a batch". */
  readonly what: string;
  readonly value: string;
  /** The setting or field that changes it. */
  readonly setBy?: string;
  /** What the sender gets beyond it, such as "413 `body-too-large`". */
  readonly beyond: string;
  /** For a limit of request bodies. A test fails for an operation whose body lacks one of the three kinds. */
  readonly body?: { readonly kind: BodyLimitKind; readonly operationIds: readonly string[] };
};

export const BODY_LIMIT_KINDS = ['size', 'nesting', 'fields'] as const;
export type BodyLimitKind = (typeof BODY_LIMIT_KINDS)[number];

export type LimitGroup = { readonly title: string; readonly limits: readonly Limit[] };

export const DEFAULTS = settingsSchema.parse({});

export const count = (value: number): string => value.toLocaleString('en');

export function bytes(value: number): string {
  if (value % 2 ** 30 === 0) return `${count(value / 2 ** 30)} GiB`;
  if (value % 2 ** 20 === 0) return `${count(value / 2 ** 20)} MiB`;
  return value % 2 ** 10 === 0 ? `${count(value / 2 ** 10)} KiB` : `${count(value)} bytes`;
}

export const seconds = (ms: number): string => `${count(ms / 1_000)} s`;
