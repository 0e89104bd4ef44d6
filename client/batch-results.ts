// Reads the result of one item of a batch or stream.
import type { BatchResult, ExpiredItem, Item, ProblemDetail } from './contract.ts';
import { UnreachableError } from './errors.ts';
import type { ImportOptions, ImportReport } from './moving.ts';

type Wire = {
  readonly status?: unknown;
  readonly replayed?: unknown;
  readonly item?: Item | ExpiredItem;
  readonly contentDiffers?: boolean;
  readonly uncompared?: true;
  readonly number?: unknown;
  readonly id?: unknown;
  readonly code?: unknown;
  readonly detail?: unknown;
  readonly errors?: unknown;
};

/** Throws an `UnreachableError` for anything else: a proxy has changed or cut the response. */
export function readResult(wire: unknown): BatchResult {
  const {
    status,
    replayed,
    item,
    id = item?.id,
    contentDiffers,
    uncompared,
    number,
    code,
    detail,
    errors,
  } = (wire ?? {}) as Wire;
  // The service has left out the results before it, so it is not that of the next line.
  if (number !== undefined) throw new UnreachableError('the results were too large for one response');
  const isDuplicate = status === 200 || (status === 409 && code === 'duplicate-item');
  if (isDuplicate || status === 201) {
    if (typeof id !== 'string') throw new UnreachableError('invalid response: a result without an id');
    const kind = isDuplicate ? 'duplicate' : replayed === true ? 'replayed' : 'saved';
    return {
      kind,
      id,
      ...(item && { item }),
      ...(contentDiffers !== undefined && { contentDiffers }),
      ...(uncompared && { uncompared }),
    };
  }
  if (typeof status !== 'number') throw new UnreachableError('invalid response: a result without a status');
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
    wire = parse(new TextDecoder().decode(bytes));
  } catch {
    throw new UnreachableError('invalid response: a result line is not JSON');
  }
  return importing === undefined ? readResult(wire) : readReported(wire, importing);
}

function readReported(wire: unknown, importing: ImportOptions): ReportedResult {
  const { space, lacksHeader, subscriptions, filteredBy, events } = (wire ?? {}) as ImportReport & { events?: unknown };
  const result = readResult({ ...(importing.dryRun && { id: '' }), ...(wire as object) });
  return {
    ...result,
    report: { space, lacksHeader, subscriptions, filteredBy },
    ...(Array.isArray(events) && { events: events.map((one) => readReported(one, importing)) }),
  };
}
