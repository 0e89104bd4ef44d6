// Generates docs/reference/limits.md.
import { code, linked, page, table } from '../markdown.ts';
import { importedFiles } from './import-files.ts';
import { importedTables } from './import-tables.ts';
import type { Limit, LimitGroup } from './limit.ts';
import { posts } from './posts.ts';
import { nginx, requests } from './requests.ts';
import { configuration, deliveries, reads } from './routes.ts';
import { searches, webhooks } from './webhooks.ts';

export const LIMIT_GROUPS: readonly LimitGroup[] = [
  requests,
  nginx,
  posts,
  webhooks,
  searches,
  reads,
  deliveries,
  configuration,
  { title: 'The client and `items import`', limits: [...importedTables, ...importedFiles] },
];

const rowOf = ({ what, value, setBy, beyond }: Limit): string[] => [
  linked(what),
  linked(value),
  setBy === undefined ? '' : code(setBy),
  linked(beyond),
];

export const limitsPage = (): string =>
  page(
    'Limits',
    'These are the limits of every input. A limit with an entry under "Set by" shows its default, and the others are fixed. The limits of [every request](#every-request) and of [our nginx](#our-nginx) apply to all routes, so they also limit paths, query parameters and headers.',
    'Retry a 429 or 503 after `Retry-After`. Without any rate limit, [senders take turns](../scaling.md#bursts-and-overload) beyond the capacity of the service. [The benchmark of worst inputs](../scaling.md#worst-inputs) shows what a request at a limit costs.',
    ...LIMIT_GROUPS.flatMap(({ title, limits }) => [
      `## ${title}`,
      table(['What', 'Limit', 'Set by', 'Beyond it'], limits.map(rowOf)),
    ]),
  );
