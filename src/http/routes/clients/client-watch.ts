// Counts the posts of each client, and keeps why they were rejected. The recorder writes them at most once a second.
import type { FastifyRequest } from 'fastify';
import { ANONYMOUS, keyIdIn, type KeyRecord } from '../../../features/auth/key-file.ts';
import type { Recorder } from '../../../features/history/recorder.ts';
import { cut, DIFFERING } from '../../../features/history/store.ts';
import type { NewItem } from '../../../model/content.ts';
import { isEmptyValue, isTypeName } from '../../../model/placeholder.ts';
import type { StoredOutcome } from '../../../model/save.ts';
import { type Metrics, SOURCE_OUTCOMES } from '../../../lib/observability/metrics.ts';
import { isFaultOfClient, UNKNOWN_CLIENT } from '../../../features/status/client-problems.ts';
import { failureResult } from '../items/batch-result.ts';
import { toProblem } from '../../server/response/error-handler.ts';
import type { ProblemDetail } from '../../server/response/problems.ts';
import type { ClientRecords, Post, PostResult } from '../../admission/rejections/client-records.ts';
import {
  KnownClients,
  LATELY_LOSING,
  LATELY_REJECTED,
  PLACEHOLDERS,
  seriesOfClient,
  WARNED,
  warningsOfClient,
} from '../../../features/sender-health/known-clients.ts';
import { describeWith, MAX_DETAIL_LENGTH } from '../../../features/rejected/describe-request.ts';

/** Clients with series of their own: the first of the key file, and further ones once they are rejected. */
const MAX_LABELS = { atStart: 100, inAll: 200 };
const OTHER_CLIENTS = '_other';
const MAX_NAMED_ERRORS = 3;
/** No program has a reason to put one item into a request more often in a row. Separate requests can be retries. */
const MAX_IN_ROW = 5;

/** For the lists that are not shown as rejections. */
const NO_DETAILS = {
  status: 200,
  detail: '',
  requestId: '',
  method: 'POST',
  address: '',
  userAgent: null,
  contentType: null,
  bodyBytes: null,
  headerNames: [],
};

type Outcome = (typeof SOURCE_OUTCOMES)[number];

export class ClientWatch implements ClientRecords {
  readonly known = new KnownClients();
  readonly #saves: Metrics['clientSaves'];
  readonly #differing: Metrics['clientDiffering'];
  readonly #placeholders: Metrics['clientPlaceholders'];
  readonly #warned: Metrics['clientWarned'];
  /** The last item of each batch or stream, and how often in a row it was found. */
  readonly #rows = new WeakMap<FastifyRequest, { readonly id: string; count: number }>();
  readonly #recorder: Pick<Recorder, 'count' | 'rejected'>;
  readonly #labels = new Set<string>();

  constructor(
    metrics: Pick<Metrics, 'clientSaves' | 'clientDiffering' | 'clientPlaceholders' | 'clientWarned'>,
    recorder: Pick<Recorder, 'count' | 'rejected'>,
  ) {
    this.#saves = metrics.clientSaves;
    this.#differing = metrics.clientDiffering;
    this.#placeholders = metrics.clientPlaceholders;
    this.#warned = metrics.clientWarned;
    this.#recorder = recorder;
    this.useKeys(null);
  }

  /** Call it when the key file has changed. Null if no API key is required. */
  useKeys(keys: readonly KeyRecord[] | null): void {
    this.known.use(keys);
    for (const client of this.#labels) {
      if (this.known.get(client) !== undefined) continue;
      this.#labels.delete(client);
      this.#differing.remove({ client });
      this.#placeholders.remove({ client });
      this.#warned.remove({ client });
      for (const outcome of SOURCE_OUTCOMES) this.#saves.remove({ client, outcome });
    }
    for (const { name } of this.known.all) this.#labelOf(name, MAX_LABELS.atStart);
  }

  accepted(request: FastifyRequest, saved: number, duplicates: number, differing = 0): void {
    if (saved + duplicates === 0) return;
    const client = request.caller?.client ?? ANONYMOUS;
    this.#measure(client, 'saved', saved);
    this.#measure(client, 'duplicate', duplicates);
    if (differing > 0) this.#countLoss(request, this.#differing, DIFFERING, differing);
    this.#recorder.count(seriesOfClient(client), [saved, duplicates], true, Date.now());
  }

  examine(request: FastifyRequest, sent: NewItem, { kind, item, contentDiffers }: StoredOutcome): void {
    // Those of a source were imported, and the others are counted already.
    if ('isEvent' in sent || sent.original !== undefined || kind === 'replayed' || contentDiffers === true) return;
    // With a key, an empty content can be meant. And a single one is saved as it came.
    const isFlood =
      kind === 'duplicate' &&
      (this.#timesInRow(request, item.id) > MAX_IN_ROW ||
        ((sent.details.dedupKey ?? sent.details.versionOf) === undefined && isEmptyValue(sent.content)));
    if (isFlood || isTypeName(sent.content)) this.#countLoss(request, this.#placeholders, PLACEHOLDERS, 1);
  }

  warned(request: FastifyRequest, errors: readonly ProblemDetail[]): void {
    const client = request.caller?.client ?? ANONYMOUS;
    this.#warned.inc({ client: this.#labelOf(client, MAX_LABELS.inAll) });
    this.#recorder.count(seriesOfClient(client), [...Array<number>(WARNED).fill(0), 1]);
    const describe = () => ({ ...NO_DETAILS, detail: detailOf({ status: 201, errors }) });
    this.#recorder.rejected(warningsOfClient(client), 'validation-failed', describe);
  }

  answered(request: FastifyRequest, results: readonly PostResult[]): void {
    let [saved, duplicates] = [0, 0];
    for (const result of results) {
      if (result.status >= 400 && result.code !== 'duplicate-item') this.#reject(request, result);
      else if (result.status === 201 && result.replayed !== true) saved++;
      else duplicates++;
      if (result.warnings !== undefined && result.replayed !== true) this.warned(request, result.warnings);
    }
    this.accepted(request, saved, duplicates, results.filter(isDiffering).length);
  }

  rejected(request: Post, error: Error): void {
    const result = failureResult(toProblem(error));
    if (request.caller || this.known.get(UNKNOWN_CLIENT) === undefined) return this.#reject(request, result);
    const { client, why } = this.#ownerOfKey(request);
    // Many wrong API keys get 429 instead of 401.
    const isOfKey = result.code === 'unauthorized' || result.code === 'rate-limited';
    this.#reject(request, isOfKey ? { status: result.status, code: 'unauthorized', detail: why } : result, client);
  }

  #timesInRow(request: FastifyRequest, id: string): number {
    const row = this.#rows.get(request);
    if (row?.id === id) return ++row.count;
    this.#rows.set(request, { id, count: 1 });
    return 1;
  }

  #countLoss(request: FastifyRequest, metric: Metrics['clientDiffering'], index: number, count: number): void {
    const client = request.caller?.client ?? ANONYMOUS;
    metric.inc({ client: this.#labelOf(client, MAX_LABELS.inAll) }, count);
    this.#recorder.count(seriesOfClient(client), [...Array<number>(index).fill(0), count]);
    this.#recorder.rejected(LATELY_LOSING, client, () => NO_DETAILS);
  }

  #ownerOfKey({ headers }: Post): ReturnType<KnownClients['explain']> {
    const sent = [headers.authorization, headers['x-api-key']].join(' ').trim();
    const keyId = keyIdIn(sent);
    if (keyId !== null) return this.known.explain(keyId);
    const why = sent === '' ? 'the request has no API key' : 'the credential of the request is not an API key';
    return { client: UNKNOWN_CLIENT, why };
  }

  #reject(request: Post, result: PostResult, client = request.caller?.client ?? ANONYMOUS): void {
    const { status, code: reason = 'internal-error' } = result;
    const isInvalid = isFaultOfClient({ status, reason });
    const series = seriesOfClient(client);
    const describe = () => ({ status, detail: detailOf(result), ...describeWith(request, withoutKeys) });
    this.#measure(client, isInvalid ? 'invalid' : 'failed', 1);
    this.#recorder.count(series, [0, 0, 1, Number(isInvalid)]);
    this.#recorder.rejected(series.name, reason, describe);
    if (isInvalid) this.#recorder.rejected(LATELY_REJECTED, client, describe);
  }

  #measure(name: string, outcome: Outcome, count: number): void {
    if (count === 0) return;
    const client = this.#labelOf(name, outcome === 'invalid' ? MAX_LABELS.inAll : MAX_LABELS.atStart);
    this.#saves.inc({ client, outcome }, count);
  }

  /** Starts the series of a client at 0, if there is room for them. */
  #labelOf(client: string, maxLabels: number): string {
    if (this.#labels.has(client)) return client;
    if (this.#labels.size >= maxLabels) return OTHER_CLIENTS;
    this.#labels.add(client);
    this.#differing.inc({ client }, 0);
    this.#placeholders.inc({ client }, 0);
    this.#warned.inc({ client }, 0);
    for (const outcome of SOURCE_OUTCOMES) this.#saves.inc({ client, outcome }, 0);
    return client;
  }
}

/** An outdated version is no fault of its client: the newer one is saved. */
const isDiffering = ({ contentDiffers, outdated }: PostResult): boolean => contentDiffers === true && outdated !== true;

const withoutKeys = (text: string, length: number): string =>
  keyIdIn(text) === null ? cut(text, length) : '(withheld)';

/** Only plain names of fields are kept. Others can be personal data, or markup for the chat that gets the notice. */
function detailOf({ detail = '', errors = [] }: PostResult): string {
  const named = errors.slice(0, MAX_NAMED_ERRORS).map(({ pointer, parameter = pointer, detail: what }) => {
    if (!parameter) return `it ${what}`;
    return `${/^[\w/-]{1,40}$/.test(parameter) ? parameter : 'a field'} ${what}`;
  });
  return cut(named.join('; ') || detail, MAX_DETAIL_LENGTH);
}
