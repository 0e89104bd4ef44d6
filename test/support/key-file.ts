// API keys that a test knows before its service starts.
import { hash } from 'node:crypto';

const idOf = (name: string): string => hash('sha1', name).slice(0, 12);

export const keyOf = (name: string): string => `items_${idOf(name)}_${'k'.repeat(43)}`;

/** The text of a key file. The name of each key is also its client, unless it has another. */
export function keyFileOf(rights: Readonly<Record<string, object>>): string {
  const keys = Object.entries(rights).map(([name, given]) => ({
    id: idOf(name),
    client: name,
    sha256: hash('sha256', keyOf(name)),
    createdAt: '2026-01-01T00:00:00Z',
    expiresAt: null,
    ...given,
  }));
  return JSON.stringify({ version: 1, keys });
}
