// Sends real events as fast as the service takes them, and none twice. For benchmarks and tests.
import { Agent, request } from 'node:http';
import { event } from './events.ts';

export type Poured = {
  /** The item id of each event, in their order. Undefined for one that was rejected. */
  readonly ids: readonly (string | undefined)[];
  /** How many responses had each status. */
  readonly statuses: Readonly<Record<number, number>>;
};

export type PourOptions = { readonly first?: number; readonly count: number; readonly connections?: number };

/** The service needs `SOURCES` of events.ts. */
export async function pour(url: string, { first = 0, count, connections = 32 }: PourOptions): Promise<Poured> {
  // Not fetch, which would take more CPU time than the service.
  const agent = new Agent({ keepAlive: true });
  const ids = Array.from<string | undefined>({ length: count });
  const statuses: Record<number, number> = {};
  let next = 0;
  const sendRest = async (): Promise<void> => {
    for (let i = next++; i < count; i = next++) {
      const { status, text } = await post(url, agent, first + i);
      statuses[status] = (statuses[status] ?? 0) + 1;
      if (status < 300) ids[i] = (JSON.parse(text) as { readonly id: string }).id;
    }
  };
  try {
    await Promise.all(Array.from({ length: connections }, sendRest));
  } finally {
    agent.destroy();
  }
  return { ids, statuses };
}

function post(url: string, agent: Agent, n: number): Promise<{ readonly status: number; readonly text: string }> {
  const { source, headers, body } = event(n);
  const options = { method: 'POST', agent, headers: { ...headers, 'content-type': 'application/json' } };
  return new Promise((resolve, reject) => {
    const sent = request(`${url}/v1/sources/${source}`, options, (response) => {
      let text = '';
      response.on('data', (piece) => (text += piece));
      response.on('error', reject);
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
    });
    sent.on('error', reject).end(body);
  });
}
