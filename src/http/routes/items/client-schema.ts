// Checks the items that a client posts against its JSON Schema.
import type { FastifyRequest } from 'fastify';
import { pointerTo } from '../../server/request/validation.ts';
import { ProblemError } from '../../server/response/problems.ts';
import type { ItemRouteDeps } from './deps.ts';
import type { SentItem } from './item-body.ts';

/**
 * The item, with a `problem` or `warnings` if it violates the schema. `at` is its pointer in the body. The items of others in an
 * export are not checked.
 */
export function checkedBySchema(
  item: SentItem,
  { caller }: FastifyRequest,
  { clientRules }: Pick<ItemRouteDeps, 'clientRules'>,
  at = '',
): SentItem {
  const schema = caller && clientRules(caller.client)?.schema;
  if (!schema || item.problem !== undefined) return item;
  if ((item.source ?? caller.client) !== caller.client) return item;
  const errors = schema
    .check(item.content)
    .map(({ path, detail }) => ({ pointer: `${at}/content${pointerTo(path)}`, detail }));
  if (errors.length === 0) return item;
  if (schema.mode === 'report') return { ...item, warnings: errors };
  // JSON that was encoded twice looks like an object to its sender.
  const what = item.content.kind === 'string' ? 'the content is a string, and' : 'the content';
  const detail = `${what} does not match the JSON Schema of this client`;
  return { ...item, problem: new ProblemError('validation-failed', detail, { errors }) };
}
