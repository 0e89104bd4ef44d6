// Plans the requests of the clients from a seed: new items, races, duplicates and retries.
import { asJson, asKeyed } from '../journal/content-form.ts';
import { asWebhook, isWebhook } from '../journal/webhooks.ts';
import { seededRandom } from './random.ts';

/** A planned request. Requests of one step are sent at the same time. */
export type PlannedRequest = {
  readonly client: number;
  readonly content: string;
  readonly idempotencyKey: string | null;
  /** Whether the client retries after an error or an unknown outcome. */
  readonly retries: boolean;
};

/** The share of each kind of step. The others are new items. */
const RACE = 0.08;
const REPEAT = 0.1;
const REPLAY = 0.04;
const SAME_KEY_AT_ONCE = 0.03;
const MAX_RACERS = 6;
const WITH_KEY = 0.5;
const WITH_RETRIES = 0.7;
/** The number of recent contents that can be repeated. */
const REMEMBERED = 10_000;

/** Endless steps. The same seed and number of clients give the same steps, whatever the responses. */
export function* planLoad(
  seed: number,
  clients: number,
  webhookEvery = 0,
): Generator<readonly PlannedRequest[], never> {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const past: PlannedRequest[] = [];
  let contents = 0;
  let keys = 0;
  const request = (content: string, client: number, withKey = random() < WITH_KEY): PlannedRequest => ({
    client,
    content,
    // Senders of webhooks have none.
    idempotencyKey: withKey && !isWebhook(content) ? `run-${seed}-key-${keys++}` : null,
    retries: random() < WITH_RETRIES,
  });
  const fresh = (): string => {
    const [n, dice] = [contents++, random()];
    return webhookEvery > 0 && n % webhookEvery === 0 ? asWebhook(seed, n / webhookEvery) : contentText(seed, n, dice);
  };
  const remember = (sent: PlannedRequest): void => {
    if (past.length < REMEMBERED) past.push(sent);
    else past[below(REMEMBERED)] = sent;
  };
  for (;;) {
    const earlier = past[below(past.length)];
    const dice = random();
    if (dice < RACE) {
      // Several clients at once, some with a key, some without.
      const content = fresh();
      const first = below(clients);
      const racers = Array.from({ length: 2 + below(MAX_RACERS - 1) }, (_, i) =>
        request(content, (first + i) % clients),
      );
      remember(racers[0] as PlannedRequest);
      yield racers;
    } else if (dice < RACE + REPEAT && earlier !== undefined) {
      // A duplicate from any client, with another key or none.
      yield [request(earlier.content, below(clients))];
    } else if (dice < RACE + REPEAT + REPLAY && earlier !== undefined && earlier.idempotencyKey !== null) {
      yield [earlier];
    } else if (dice < RACE + REPEAT + REPLAY + SAME_KEY_AT_ONCE) {
      // The same request twice in parallel.
      const sent = request(fresh(), below(clients), true);
      yield [sent, sent];
    } else {
      const sent = request(fresh(), below(clients));
      remember(sent);
      yield [sent];
    }
  }
}

/**
 * Content `n` of a run. Each one differs, sometimes only by a space or the Unicode form of a letter. Most have 100
 * bytes, some up to 20 KB.
 */
export function contentText(seed: number, n: number, dice: number): string {
  const name = `run ${seed} item ${n >>> 1}`;
  // Neighbours differ only in details that the service must not ignore.
  const odd = n % 2 === 1;
  switch ((n >>> 1) & 7) {
    case 0:
      return odd ? `${name} ` : name;
    case 1:
      return `${name} ${odd ? 'caf\u00e9' : 'cafe\u0301'}`;
    case 2:
      return `${name} ${odd ? 'Order' : 'order'} \ud83d\udce6 "quoted" \\ \u0000 \u2028`;
    case 3:
      return asJson(`{"item":${JSON.stringify(name)},"numbers":[${odd ? '"1"' : '1'},0.5],"text":"caf\u00e9 \\n"}`);
    case 4:
      return asKeyed(`${name} ${odd ? 'B' : 'b'}`);
    default:
      return `${name} ${odd ? 'b' : 'a'} ${'x'.repeat(Math.floor(dice > 0.98 ? dice * 20_000 : dice * 160))}`;
  }
}
