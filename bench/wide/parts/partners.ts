// Partners in spaces: a JSON Schema, one subscription for all, the erasure of a client, and versions of objects.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Ask, askAt } from '../../ask.ts';
import { send, skuOf, uploadOf } from '../../versions/catalogue.ts';
import { startDeployment } from '../deployment.ts';
import { type Measure, measureIn } from '../measure.ts';
import { CHECK_HEADER, ORDER_SCHEMA } from '../order-schema.ts';
import { forEach, pullAll, readPages, saveStream } from '../requests.ts';
import { sampleOf, SHAPES, times } from '../shapes.ts';
import { SCALES, type Tools } from '../tools.ts';
import { CONNECTIONS } from './reads.ts';

/** `acme` has a JSON Schema, and `bolt` has none. */
async function createKeys({ commands }: Tools, folder: string) {
  mkdirSync(folder);
  const keyCommand = (...args: string[]) =>
    commands.node('src/operator/keys/main.ts', ...args, '--file', join(folder, 'api-keys.json'));
  const create = async (client: string, ...args: string[]): Promise<string> => {
    const key = /items_[a-z0-9]{12}_[\w-]+/.exec(await keyCommand('create', '--client', client, ...args))?.[0];
    if (key === undefined) throw new Error(`No API key was printed for ${client}.`);
    return key;
  };
  const keys = {
    admin: await create('admin', '--scopes', 'setup,items:read,items:delete,spaces:delete,subscriptions:manage'),
    worker: await create('worker', '--scopes', 'items:deliver', '--subscriptions', 'all'),
    acme: await create('acme', '--space', 'acme'),
    bolt: await create('bolt', '--space', 'bolt'),
  };
  await keyCommand('rules', '--client', 'acme', '--space', 'acme', '--schema', JSON.stringify(ORDER_SCHEMA));
  return keys;
}

export async function partners(tools: Tools): Promise<void> {
  const { commands, baseline, sized } = tools;
  const keysFolder = commands.newPath('keys');
  const keys = await createKeys(tools, keysFolder);
  await commands.build();
  for (const scale of SCALES) {
    const count = sized(3_000) * scale;
    await baseline.empty();
    await using deployment = await startDeployment(tools, {
      kind: 'small',
      keysFolder,
      subscription: { spaces: 'all' },
    });
    const { jobs } = await measureIn(tools, deployment);
    const askAs = (client: keyof typeof keys): Ask =>
      askAt(deployment.url, { authorization: `Bearer ${keys[client]}` });
    const as =
      (client: keyof typeof keys): Measure['requests'] =>
      (name, total, work, options) =>
        jobs(
          name,
          total,
          () => work(askAs(client)),
          () => work(baseline.ask),
          options,
        );
    const isNeeded = { isNeeded: true };

    const [ofBolt, ofAcme] = [times(count, SHAPES.tiny.make), times(count, SHAPES.tiny.make)];
    for (const ask of [askAs('bolt'), baseline.ask]) await saveStream(ask, ofBolt);
    await as('acme')(
      'NDJSON, 100 bytes, with a JSON Schema',
      count,
      (ask) => saveStream(ask, ofAcme, { [CHECK_HEADER]: 'yes' }),
      isNeeded,
    );
    await baseline.enqueueAll();
    await as('worker')('pull and confirm 100, from all spaces', 2 * count, (ask) => pullAll(ask, 2 * count));
    await jobs(
      'items erase of a client',
      count,
      () => commands.items(deployment, ['erase', '--space', 'bolt', '--source', 'bolt', '--yes'], keys.admin),
      () => baseline.psql(`DELETE FROM items WHERE id <= ${count}`),
    );

    const [first, next] = [uploadOf({ rows: count }, 0), uploadOf({ rows: count }, 1)];
    await as('bolt')('versions, all new', count, (ask) => send(ask, first), isNeeded);
    await as('bolt')('versions, 2 % changed', count, (ask) => send(ask, next));
    await as('bolt')('objects, pages of 1,000', count, (ask) => readPages(ask, '/v1/objects?limit=1000', count));
    const skus = sampleOf(times(count, skuOf), sized(400));
    await as('bolt')('newest version of an object', skus.length, (ask) =>
      forEach(skus, CONNECTIONS, (sku) => ask('GET', `/v1/objects/newest?versionOf=${sku}`)),
    );
  }
}
