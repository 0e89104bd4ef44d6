// Reads what Redis has kept about a client, for its state and for the list of problems. All methods throw `ServiceFailure`.
import { type Counts, DIFFERING } from '../history/store.ts';
import {
  type ClientFacts,
  lossProblems,
  problemsOfClient,
  quietProblems,
  RECENT_MINUTES,
  REJECTED_FOR_MS,
  rejectionProblems,
} from '../status/client-problems.ts';
import type { Problem } from '../status/report.ts';
import type { HistoryAccess } from '../history/recorder.ts';
import { MAX_CLOCK_DIFFERENCE_MS, QuietSince } from './quiet-since.ts';
import { sumAt } from './source-health.ts';
import {
  type Client,
  type KnownClients,
  LATELY_LOSING,
  LATELY_REJECTED,
  PLACEHOLDERS,
  seriesOfClient,
  WARNED,
  warningsOfClient,
} from './known-clients.ts';

type Deps = { readonly history: HistoryAccess; readonly clients: { readonly known: KnownClients } };

/** Those that were rejected or have lost items. */
async function troubledClients({ history, clients }: Deps): Promise<Client[]> {
  const lists = await Promise.all([LATELY_REJECTED, LATELY_LOSING].map((list) => history.store.rejectionsOf(list)));
  const troubled = lists
    .flat()
    .filter(({ atMs }) => Date.now() - atMs <= REJECTED_FOR_MS)
    .flatMap(({ reason: name }) => clients.known.get(name) ?? []);
  return [...new Set(troubled)];
}

const expectedClients = ({ clients }: Deps): Client[] =>
  clients.known.all.filter(({ expectEveryMs }) => expectEveryMs !== null);

/** The clients that can have a problem. */
export const watchedClients = async (deps: Deps): Promise<Client[]> => [
  ...new Set([...(await troubledClients(deps)), ...expectedClients(deps)]),
];

const lossesIn = (points: readonly { readonly counts: Counts }[]) => ({
  differing: sumAt(DIFFERING, points),
  placeholders: sumAt(PLACEHOLDERS, points),
});

export class ClientHealth {
  readonly #deps: Deps;
  readonly #quiet: QuietSince;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#quiet = new QuietSince(deps.history);
  }

  async problems(): Promise<Problem[]> {
    const troubled = (await troubledClients(this.#deps)).toSorted((a, b) => a.name.localeCompare(b.name));
    const read = await Promise.all(troubled.map((client) => this.read(client)));
    const times = await this.#quiet.readAllMs(expectedClients(this.#deps), ({ name }) => seriesOfClient(name));
    const expected = [...times].map(([{ name, expectEveryMs }, sinceMs]) => ({
      name,
      sinceMs,
      everyMs: expectEveryMs ?? Infinity,
    }));
    const nowMs = Date.now();
    const found = read.flatMap(({ facts }) => [...rejectionProblems(facts, nowMs), ...lossProblems(facts)]);
    return [...found, ...quietProblems(expected, nowMs)];
  }

  /** Null if there is no such client. */
  async factsOf(name: string): Promise<ClientFacts | null> {
    const client = this.#deps.clients.known.get(name);
    return client === undefined ? null : (await this.read(client)).facts;
  }

  async read(client: Client) {
    const { store } = this.#deps.history;
    const { name, expectEveryMs: everyMs } = client;
    const series = seriesOfClient(name);
    const nowMs = Date.now();
    const [{ points, lastEventMs: storedMs }, day, rejections] = await Promise.all([
      store.read(series, 'hour', nowMs),
      store.read(series, 'day', nowMs),
      store.rejectionsOf(series.name),
    ]);
    // A time from a clock that was ahead would hide later rejections and silence, or keep a problem open.
    const isPast = (ms: number): boolean => ms < nowMs + MAX_CLOCK_DIFFERENCE_MS;
    const lastEventMs = storedMs !== null && isPast(storedMs) ? storedMs : null;
    const recent = points.slice(-RECENT_MINUTES);
    const facts: ClientFacts = {
      name,
      lastEventMs,
      expected: everyMs === null ? null : { everyMs, sinceMs: await this.#quiet.readMs(client, series, lastEventMs) },
      rejections: rejections.filter(({ atMs }) => isPast(atMs)),
      recent: { all: sumAt(0, recent) + sumAt(1, recent) + sumAt(2, recent), invalid: sumAt(3, recent) },
      losses: { hour: lossesIn(points), day: lossesIn(day.points) },
    };
    const warnedLastDay = sumAt(WARNED, day.points);
    const [lastWarning] = warnedLastDay === 0 ? [] : await store.rejectionsOf(warningsOfClient(name));
    return { points, rejections, warnedLastDay, lastWarning, facts, problems: problemsOfClient(facts, nowMs) };
  }
}
