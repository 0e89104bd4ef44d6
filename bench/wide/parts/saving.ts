// Streams, batches and webhooks with contents of several shapes.
import { ItemsClient } from '../../../client/index.ts';
import { startDeployment } from '../deployment.ts';
import { measureIn } from '../measure.ts';
import { forEach, itemOf, saveStream } from '../requests.ts';
import { groupsOf, type Shape, SHAPES, times } from '../shapes.ts';
import { SCALES, type Tools } from '../tools.ts';
import { warmUp } from '../warm-up.ts';

/** These shapes have further rows. */
const BATCH_ITEMS = new Map<Shape, number>([
  [SHAPES.tiny, 1_000],
  [SHAPES.event, 200],
  [SHAPES.large, 5],
]);

export async function saving(tools: Tools): Promise<void> {
  const { baseline, sized } = tools;
  await using deployment = await startDeployment(tools, { kind: 'sentinel' });
  await warmUp(tools, deployment, Object.values(SHAPES));
  const { jobs, requests } = await measureIn(tools, deployment);
  const client = new ItemsClient({ baseUrl: deployment.url });
  const withClient = async (values: readonly object[]): Promise<void> => {
    for await (const result of client.saveStream(values))
      if (result.kind !== 'saved') throw new Error(`An item was not saved: ${JSON.stringify(result).slice(0, 300)}`);
  };

  for (const scale of SCALES) {
    for (const shape of Object.values(SHAPES)) {
      const { label, make } = shape;
      const count = sized(shape.count) * scale;
      const batchItems = BATCH_ITEMS.get(shape);
      const contents = times(count, make);
      const again = `NDJSON, ${label}, 90 % duplicates`;
      const isNeeded = batchItems !== undefined && tools.sheet.wants(again);
      await requests(`NDJSON, ${label}`, count, (ask) => saveStream(ask, contents), { isNeeded });
      if (batchItems === undefined) continue;

      const mixed = contents.map((content, n) => (n % 10 === 0 ? make() : content));
      await requests(again, count, (ask) => saveStream(ask, mixed));
      const batches = groupsOf(times(count, make), batchItems).map(
        (group) => `{"items":[${group.map(itemOf).join()}]}`,
      );
      await requests(`batch, ${label}`, count, (ask) =>
        forEach(batches, 1, (body) => ask('POST', '/v1/items/batch', body)),
      );
      if (shape === SHAPES.large) continue;

      const values = times(Math.ceil(count / 2), () => JSON.parse(make()) as object);
      const byHand = () =>
        saveStream(
          baseline.ask,
          values.map((value) => JSON.stringify(value)),
        );
      await jobs(`client.saveStream, ${label}`, values.length, () => withClient(values), byHand, {
        countsOwnTime: true,
      });
    }

    const events = times(sized(2_000) * scale, SHAPES.tiny.make);
    const lists = groupsOf(events, 200 * scale).map((group) => `[${group.join()}]`);
    await requests('webhooks with a list of 200, then 2,000 events of 100 bytes', events.length, (ask) =>
      forEach(lists, 1, (body) => ask('POST', '/v1/sources/list', body)),
    );
    const [clients, shared] = [10 * scale, times(sized(200 / scale), () => itemOf(SHAPES.event.make()))];
    await requests('one event from 10, then 100 clients at once', clients * shared.length, (ask) =>
      forEach(shared, 1, (body) => Promise.all(times(clients, () => ask('POST', '/v1/items', body)))),
    );
  }
}
