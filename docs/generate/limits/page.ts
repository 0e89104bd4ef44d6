// Generates docs/reference/limits.md.
import { code, linked, page, table } from '../markdown.ts';
import { importedFiles } from './import-files.ts';
import { importedTables } from './import-tables.ts';
import type { Limit, LimitGroup } from './limit.ts';
import { posts } from './posts.ts';
import { requests } from './requests.ts';
import { searches, webhooks } from './webhooks.ts';

export const LIMIT_GROUPS: readonly LimitGroup[] = [
  requests,
  posts,
  webhooks,
  searches,
  { title: 'The client and `items import`', limits: [...importedTables, ...importedFiles] },
];

const rowOf = ({ what, value, setBy, beyond }: Limit): string[] => [
  linked(what),
  value,
  setBy === undefined ? '' : code(setBy),
  linked(beyond),
];

export const limitsPage = (): string =>
  page(
    'Limits',
    'These are the limits of every input. A limit with an entry under "Set by" shows its default, and the others are fixed.',
    ...LIMIT_GROUPS.flatMap(({ title, limits }) => [
      `## ${title}`,
      table(['What', 'Limit', 'Set by', 'Beyond it'], limits.map(rowOf)),
    ]),
  );
