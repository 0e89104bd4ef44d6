// Reads the result of one item of a batch or stream.
import type { BatchResult, ExpiredItem, Item, ProblemDetail } from './contract.ts';
import { ProblemError, UnreachableError } from './errors.ts';
import type { ImportOptions, ImportReport } from './moving.ts';

type Wire = {
  readonly status?: unknown;
  readonly replayed?: unknown;
  readonly item?: Item | ExpiredItem;
  readonly versionNumber?: number;
  readonly outdated?: true;
  readonly contentDiffers?: boolean;
  readonly uncompared?: true;
  readonly warnings?: readonly ProblemDetail[];
  readonly number?: unknown;
  readonly id?: unknown;
  readonly code?: unknown;
  readonly detail?: unknown;
  readonly errors?: unknown;
};

const decoder = new TextDecoder();

export const isItemId = (id: unknown): id is string => typeof id === 'string' && /^\d+-\d+-\d+$/.test(id);

/** The results of a request that got an error because nothing was saved. Null after a 503, which is about the service. */
export function resultsOfRefusal(error: unknown): unknown[] | null {
  if (!(error instanceof ProblemError) || error.status === 503) return null;
  const { results, failed } = error.body;
  // An imported list has one result, and each of its events counts as failed.
  return Array.isArray(results) && Number(failed) >= results.length ? results : null;
}

/** Throws an `UnreachableError` for anything else: a proxy has changed or cut the response. */
export function readResult(wire: unknown): BatchResult {
  const {
    status,
    replayed,
    item,
    id = item?.id,
    versionNumber = item?.versionNumber,
    outdated,
    contentDiffers,
    uncompared,
    warnings,
    number,
    code,
    detail,
    errors,
  } = (wire ?? {}) as Wire;
  // The service has left out the results before it, so it is not that of the next line.
  if (number !== undefined) throw new UnreachableError('the results were too large for one response');
  const isDuplicate = status === 200 || (status === 409 && code === 'duplicate-item');
  if (isDuplicate || status === 201) {
    if (id !== '' && !isItemId(id)) throw new UnreachableError('invalid response: a result without an id');
    const kind = isDuplicate ? 'duplicate' : replayed === true ? 'replayed' : 'saved';
    return {
      kind,
      id,
      ...(!isDuplicate && versionNumber !== undefined && { versionNumber }),
      ...(outdated && { outdated }),
      ...(item && { item }),
      ...(contentDiffers !== undefined && { contentDiffers }),
      ...(uncompared && { uncompared }),
      ...(warnings && { warnings }),
    };
  }
  if (typeof status !== 'number' || status < 400)
    throw new UnreachableError('invalid response: a result without a status');
  return {
    kind: 'failed',
    status,
    code: typeof code === 'string' ? code : `http-${status}`,
    detail: typeof detail === 'string' ? detail : '',
    errors: Array.isArray(errors) ? (errors as ProblemDetail[]) : [],
  };
}

/** `report`: only from an import. `events`: only for a list that its source has split. */
export type ReportedResult = BatchResult & {
  readonly report?: ImportReport;
  readonly events?: readonly ReportedResult[];
};

/** One for each item of a line. */
export const resultsIn = (result: ReportedResult | null): readonly ReportedResult[] =>
  result === null ? [] : (result.events ?? [result]);

/** The same from a line of NDJSON. In a dry run, the id of a new item is empty. */
export function readResultLine(
  bytes: Uint8Array,
  parse: (text: string) => unknown,
  importing?: ImportOptions,
): ReportedResult {
  let wire: unknown;
  try {
    wire = parse(decoder.decode(bytes));
  } catch {
    throw new UnreachableError('invalid response: a result line is not JSON');
  }
  return readReported(wire, importing);
}

export function readReported(wire: unknown, importing: ImportOptions | undefined): ReportedResult {
  if (importing === undefined) return readResult(wire);
  const { space, lacksHeader, subscriptions, filteredBy, events } = (wire ?? {}) as ImportReport & { events?: unknown };
  const result = readResult({ ...(importing.dryRun && { id: '' }), ...(wire as object) });
  return {
    ...result,
    report: { space, lacksHeader, subscriptions, filteredBy },
    ...(Array.isArray(events) && { events: events.map((one) => readReported(one, importing)) }),
  };
}
