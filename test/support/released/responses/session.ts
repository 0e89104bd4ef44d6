// Sends requests and runs commands, and keeps what programs can rely on: no ids, times or sentences for people.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { COMPILE_CACHE } from '../../compile-cache.ts';

export type Headers = Readonly<Record<string, string>>;
/** By the name of the request. */
export type Results = Record<string, unknown>;

const HEADERS = ['content-type', 'location', 'idempotent-replayed', 'www-authenticate', 'retry-after'];
/** Their lists can grow. */
const LIST_HEADERS =
  /^(allow|accept-(encoding|post)|cache-control|preference-applied|access-control-(allow|expose)-\w+)$/;
/** Fields of which only the presence counts. */
const VARYING = /^(detail|title|requestId|nextCursor|cursor|receipt|next|seconds|elapsedMs|perSecond)$/;

const withoutIds = (text: string): string =>
  text.replaceAll(/\d{13}-\d+-\d+/g, 'ID').replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME');

/** Contents stay text, so that nothing can be added to them. */
function stable(key: string, value: unknown): unknown {
  if (key === 'content') return JSON.stringify(value).slice(0, 200);
  return VARYING.test(key) && value !== null ? typeof value : value;
}

export const stableJson = (text: string): unknown => JSON.parse(withoutIds(text), stable);

function bodyOf(type: string, text: string): unknown {
  if (/html|event-stream/.test(type) || text.length > 100_000) return 'not compared';
  if (type.includes('ndjson')) return text.trim().split('\n').map(stableJson);
  return type.includes('json') && text !== '' ? stableJson(text) : withoutIds(text);
}

function headersOf({ headers }: IncomingMessage, sent: Headers): Results {
  const kept = Object.entries(headers).flatMap(([name, value]): [string, unknown][] => {
    // Only browsers read these, and they name an origin.
    if (name.startsWith('access-control-') && !('origin' in sent)) return [];
    const text = withoutIds(String(value));
    if (LIST_HEADERS.test(name))
      return [
        [
          name,
          Object.fromEntries(
            text
              .toLowerCase()
              .split(/, */)
              .map((one) => [one, true]),
          ),
        ],
      ];
    if (name === 'etag') return [[name, 'string']];
    return HEADERS.includes(name) ? [[name, text]] : [];
  });
  return Object.fromEntries(kept);
}

export class Session {
  readonly results: Results = {};
  readonly url: string;
  /** The checkout whose commands are run. */
  readonly #root: string;
  /** Where they are run. */
  readonly dir: string;

  constructor(url: string, root: string, dir: string) {
    this.url = url;
    this.#root = root;
    this.dir = dir;
  }

  /** Sends a request like "POST /v1/items". Keeps its response under `name`, unless that is null. */
  async send(name: string | null, line: string, body?: string | Buffer, headers: Headers = {}) {
    const [method, path] = line.split(' ');
    const type = body === undefined ? {} : { 'content-type': 'application/json' };
    const outgoing = request(this.url + path, { method, agent: false, headers: { ...type, ...headers } }).end(body);
    const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
    // The service may close the connection before it has read a body that it rejects.
    outgoing.on('error', () => {});
    const contentType = response.headers['content-type'] ?? '';
    const text = contentType.includes('event-stream') ? '' : await textOf(response);
    outgoing.destroy();
    const status = response.statusCode;
    if (name !== null)
      this.keep(name, { status, headers: headersOf(response, headers), body: bodyOf(contentType, text) });
    return { status, text, headers: response.headers };
  }

  keep(name: string, result: unknown): void {
    if (name in this.results) throw new Error(`there are two requests with the name "${name}"`);
    this.results[name] = result;
  }

  run(program: string, ...args: string[]): Promise<{ readonly exitCode: unknown; readonly stdout: string }> {
    const options = { cwd: this.dir, env: { ...COMPILE_CACHE, ITEMS_URL: this.url } };
    return new Promise((resolve) => {
      execFile(process.execPath, [join(this.#root, program), ...args], options, (error, stdout) =>
        resolve({ exitCode: error?.code ?? 0, stdout }),
      );
    });
  }
}

export const idIn = ({ text }: { readonly text: string }): string => (JSON.parse(text) as { id: string }).id;
export const nested = (levels: number): string => '['.repeat(levels) + ']'.repeat(levels);
