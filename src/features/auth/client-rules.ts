// What holds for a client, whichever of its API keys it uses. The key file cannot have it: 1.3.1 would reject that whole file.
import { dirname, join } from 'node:path';
import type { RateRule } from '../../lib/json-file/rate-rule.ts';
import type { ContentCheck } from './schema/compile-schema.ts';

export const SCHEMA_MODES = ['reject', 'report'] as const;

export type ClientRules = {
  readonly schema: { readonly mode: (typeof SCHEMA_MODES)[number]; readonly check: ContentCheck } | null;
  readonly rateLimit: RateRule | null;
};

/** By the name of a client, with its space. */
export type RulesOfClient = (client: string) => ClientRules | undefined;

export const CLIENTS_FILE = 'clients.json';

export const clientsPathFor = (keyPath: string): string => join(dirname(keyPath), CLIENTS_FILE);
