// Counts the posts of each client, and keeps why they were rejected. The recorder writes them at most once a second.
import type { FastifyRequest } from 'fastify';
import { ANONYMOUS, keyIdIn, type KeyRecord } from '../../access/key-file.ts';
import type { Recorder } from '../../evidence/recorder.ts';
import { cut } from '../../evidence/store.ts';
import { type Metrics, SOURCE_OUTCOMES } from '../../observability/metrics.ts';
import { isFaultOfClient, UNKNOWN_CLIENT } from '../../status/client-problems.ts';
import { failureResult } from '../items/batch-result.ts';
import { toProblem } from '../response/error-handler.ts';
import { describeWith, MAX_DETAIL_LENGTH } from '../webhooks/rejections.ts';
import type { ClientRecords, Post, PostResult } from './client-records.ts';
import { KnownClients, LATELY_REJECTED, seriesOfClient } from './known-clients.ts';

/** Clients with series of their own: the first of the key file, and further ones once they are rejected. */
const MAX_LABELS = { atStart: 100, inAll: 200 };
const OTHER_CLIENTS = '_other';
const MAX_NAMED_ERRORS = 3;

type Outcome = (typeof SOURCE_OUTCOMES)[number];

export class ClientWatch implements ClientRecords {
  readonly known = new KnownClients();
  readonly #saves: Metrics['clientSaves'];
  readonly #differing: Metrics['clientDiffering'];
  readonly #recorder: Pick<Recorder, 'count' | 'rejected'>;
  readonly #labels = new Set<string>();

  constructor(
    metrics: Pick<Metrics, 'clientSaves' | 'clientDiffering'>,
    recorder: Pick<Recorder, 'count' | 'rejected'>,
  ) {
    this.#saves = metrics.clientSaves;
    this.#differing = metrics.clientDiffering;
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
      for (const outcome of SOURCE_OUTCOMES) this.#saves.remove({ client, outcome });
    }
    for (const { name } of this.known.all) this.#labelOf(name, MAX_LABELS.atStart);
  }

  accepted({ caller }: FastifyRequest, saved: number, duplicates: number, differing = 0): void {
    if (saved + duplicates === 0) return;
    const client = caller?.client ?? ANONYMOUS;
    this.#measure(client, 'saved', saved);
    this.#measure(client, 'duplicate', duplicates);
    if (differing > 0) this.#differing.inc({ client: this.#labelOf(client, MAX_LABELS.inAll) }, differing);
    this.#recorder.count(seriesOfClient(client), [saved, duplicates], true, Date.now());
  }

  answered(request: FastifyRequest, results: readonly PostResult[]): void {
    let [saved, duplicates] = [0, 0];
    for (const result of results) {
      if (result.status >= 400 && result.code !== 'duplicate-item') this.#reject(request, result);
      else if (result.status === 201 && result.replayed !== true) saved++;
      else duplicates++;
    }
    this.accepted(request, saved, duplicates, results.filter((one) => one.contentDiffers === true).length);
  }

  rejected(request: Post, error: Error): void {
    const result = failureResult(toProblem(error));
    if (request.caller || this.known.get(UNKNOWN_CLIENT) === undefined) return this.#reject(request, result);
    const { client, why } = this.#ownerOfKey(request);
    // Many wrong API keys get 429 instead of 401.
    const isOfKey = result.code === 'unauthorized' || result.code === 'rate-limited';
    this.#reject(request, isOfKey ? { status: result.status, code: 'unauthorized', detail: why } : result, client);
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
    for (const outcome of SOURCE_OUTCOMES) this.#saves.inc({ client, outcome }, 0);
    return client;
  }
}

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
