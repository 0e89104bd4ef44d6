// POST /v1/items/batch/import: what it adds to a stream of saves, and who may ask for that.
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { SETUP_SCOPE } from '../../../features/auth/key-file.ts';
import { formInSlices } from '../../../model/content.ts';
import type { Item } from '../../../model/item.ts';
import { withPoster } from '../../../model/original.ts';
import { MANY_SPACES, nameIn, spaceOf } from '../../../model/space.ts';
import { inSlices, type Steps } from '../../../lib/slices.ts';
import { typeHeaderOf } from '../../../features/sources/imported-item.ts';
import type { Source } from '../../../features/sources/source.ts';
import { meetsAll } from '../../../features/delivery/item-filter.ts';
import { passesFilter } from '../../../features/delivery/selection.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import { invalidSpace } from '../../admission/access/chosen-space.ts';
import { isVisible } from '../../admission/access/subscription-access.ts';
import { MAX_BODY_BYTES, MAX_EXPORTED_LINE_BYTES, MAX_HEADER_BYTES } from '../../server/limits.ts';
import { batchQuery, flagParameter } from '../../server/request/queries.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { forbidden } from '../../admission/access/setup-access.ts';
import { checkClient } from '../../admission/access/source-access.ts';
import type { ImportReport } from './batch-result.ts';
import type { Importing } from './batch-save.ts';
import { fitsRequest, headerName, readExported, rejectUnstorable } from './exported-item.ts';
import {
  checkedItem,
  contentOf,
  detailsOf,
  invalid,
  itemFields,
  readFields,
  readItem,
  type SentItem,
  versionFields,
} from './item-body.ts';
import type { ItemRouteDeps } from './deps.ts';

export const importQuery = z.strictObject({
  first: batchQuery.shape.first,
  source: batchQuery.shape.source.meta({
    description:
      'Saves the lines, each an `ImportedEvent`, as events of this webhook source. They are compared by its rule.',
  }),
  exported: flagParameter('Each line is an `ExportedItem`, and keeps its space, its source and its request.'),
  noDelivery: flagParameter('No subscription gets the items that this request saves.'),
  dryRun: flagParameter('Saves nothing. The results say what would happen. Those of new items have no id.'),
});

const text = z
  .string('must be a text')
  .regex(/^(?:\t|\P{Cc})*$/u, 'must have no line break or other control character');

export const importedEvent = z
  .strictObject(
    {
      content: itemFields.content,
      dedupKey: itemFields.dedupKey,
      ...versionFields,
      type: text.min(1).max(1_000).optional().meta({
        description: 'The type of the event, for a source that has it in a header, such as `X-GitHub-Event`.',
      }),
      headers: z
        .record(
          headerName,
          z.union([text, z.array(text), z.number(), z.null()], 'must be a text or a list of texts, on one line'),
          'must be an object',
        )
        .optional()
        .meta({
          description: 'The headers of the webhook. The rule of the source reads them, and credentials are left out.',
        }),
    },
    'must be an object with the field content',
  )
  .meta({ id: 'ImportedEvent', description: 'An event that was fetched from its sender, or from another gateway.' });

/** `events` is the source that the request names. Throws a problem. */
export async function importingFor(
  request: FastifyRequest,
  events: Source | null,
  deps: ItemRouteDeps,
): Promise<Importing> {
  // Unknown parameters are an error, because a misspelled dryRun or noDelivery could not be undone.
  const { exported, noDelivery, dryRun } = parseQuery(importQuery, request.query);
  if (exported && events !== null) {
    const errors = [{ parameter: 'source', detail: 'cannot be used with exported, whose lines name their sources' }];
    throw new ProblemError('validation-failed', 'the request has invalid fields or parameters', { errors });
  }
  if (exported && request.chosenSpace !== undefined)
    throw invalidSpace('cannot be used with exported, whose lines name their spaces');
  // Otherwise a client could keep from the consumers what another one is about to post.
  if ((exported || noDelivery) && request.caller?.scopes.has('items:delete') === false)
    throw forbidden('to import an export, or without delivery, an API key needs the scope items:delete');
  const read = async (line: Buffer): Promise<SentItem> => {
    if (exported) {
      const item = permitted(await formInSlices(line.length, readExported(line, deps)), request, deps);
      await rejectUnstorable(item);
      return item;
    }
    if (events === null) return inSlices(readItem(line, deps));
    return withType(await inSlices(readEvent(line, events, deps)), noDelivery ? undefined : typeHeaderOf(events));
  };
  return {
    isDryRun: dryRun,
    noDelivery,
    lines: { read, maxBytes: exported ? MAX_EXPORTED_LINE_BYTES : MAX_BODY_BYTES },
    reportOn: (item) => reportOn(item, events, request, deps),
  };
}

/** Without the scope `setup`, an API key writes only where it can without an export, and only in its own name. */
function permitted(
  item: SentItem & { readonly source: string },
  request: FastifyRequest,
  deps: ItemRouteDeps,
): SentItem {
  const { caller } = request;
  if (caller === null || caller.scopes.has(SETUP_SCOPE)) return item;
  const [space, source] = [spaceOf(item.source), deps.sources.get(nameIn(item.source))];
  const isOfSource = space === spaceIn(request) && source !== undefined && (source.space ?? '') === space;
  if (isOfSource) checkClient(request, source);
  if (isOfSource || item.source === caller.client) return withPoster(item, caller.client);
  throw forbidden(
    `without the scope ${SETUP_SCOPE}, an API key can import only its own items, and events of the sources in its space`,
  );
}

/** Filters and handlers need the type, and it cannot be added later: the same event with it would be a duplicate. */
function withType(event: SentItem, header: string | undefined): SentItem {
  if (header === undefined || event.sentHeaders?.[header] !== undefined) return event;
  throw invalid({
    pointer: '/type',
    detail: `is required, because the sender has it in the header ${header} (--type)`,
  });
}

function* readEvent(
  line: Buffer,
  source: Source,
  { maxContentBytes, maxContentLevels }: ItemRouteDeps,
): Steps<SentItem> {
  const { fields, content } = yield* readFields(importedEvent, line);
  const { type, headers = {} } = fields;
  const entries = Object.entries(headers)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => [name.toLowerCase(), [value].flat().join(', ')]);
  if (type !== undefined) {
    const name = typeHeaderOf(source);
    const detail = `the source has no header for the type of an event in "headers"; add one such as x-event-type`;
    if (name === undefined) throw invalid({ pointer: '/type', detail });
    entries.push([name, type]);
  }
  // Headers are stored with one character for each byte, as Node reads them.
  const inBytes = entries.map(([name = '', value = '']) => [name, Buffer.from(value).toString('latin1')] as const);
  const sentHeaders = Object.fromEntries(inBytes);
  if (!fitsRequest(sentHeaders))
    throw invalid({ pointer: '/headers', detail: `must have at most ${MAX_HEADER_BYTES} bytes` });
  const limits = { maxContentBytes: source.maxBytes ?? maxContentBytes, maxContentLevels };
  const item = { content: yield* contentOf(content.bytes, limits.maxContentBytes), details: detailsOf(fields) };
  return { ...checkedItem(item, content.levels, limits), sentHeaders };
}

function* reportOn(
  item: Item,
  events: Source | null,
  request: FastifyRequest,
  deps: ItemRouteDeps,
): Steps<ImportReport> {
  const space = spaceOf(item.source);
  const typeHeader = events === null ? undefined : typeHeaderOf(events);
  const report = {
    ...(space !== spaceIn(request) && { space }),
    ...(typeHeader !== undefined && item.original?.headers[typeHeader] === undefined && { lacksHeader: typeHeader }),
  };
  if (!seesSubscriptions(request)) return report;
  const all = [...(deps.subscriptions?.subscriptionConfigs().values() ?? [])].filter(
    (one) => one.space !== MANY_SPACES || isVisible(request, one.name, one.space),
  );
  const ofSource = item.details.noDelivery ? [] : all.filter((one) => passesFilter({ ...one, where: [] }, item));
  const [subscriptions, filteredBy]: [string[], string[]] = [[], []];
  for (const { name, where = [] } of ofSource) {
    yield;
    ((yield* meetsAll(where, item)) ? subscriptions : filteredBy).push(name);
  }
  return { ...report, subscriptions, filteredBy };
}

/** A list of only some of them would be a wrong answer. */
const seesSubscriptions = ({ caller }: FastifyRequest): boolean =>
  caller === null ||
  caller.scopes.has(SETUP_SCOPE) ||
  (caller.scopes.has('items:read') && caller.subscriptions === undefined);
