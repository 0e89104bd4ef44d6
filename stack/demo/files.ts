// The sources and subscriptions of the shop.
import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { SetupList } from '../../client/index.ts';

export type ShopFiles = { readonly sources: string; readonly subscriptions: string };
export type Secrets = Readonly<Record<'stripe' | 'shopify' | 'warehouse', string>>;

const SOURCES = {
  stripe: { verify: { scheme: 'stripe', secretFile: 'stripe.secret' } },
  shopify: { verify: { scheme: 'shopify', secretFile: 'shopify.secret' } },
  // The key is too coarse on purpose: a later change of a shipment looks like a repeat.
  warehouse: {
    dedupKey: 'body:/shipment',
    verify: { scheme: 'token', in: 'header:x-warehouse-token', secretFile: 'warehouse.secret' },
  },
};

function subscriptionsFor(endpointUrl: string) {
  const push = (name: string) => ({
    url: `${endpointUrl}/${name}`,
    secretFile: `${name}.secret`,
    allow: ['127.0.0.1'],
  });
  const from = 'beginning';
  return {
    billing: { from, sources: ['stripe'], push: push('billing'), retryAfter: ['1s'], parkAfter: 2 },
    crm: { from, sources: ['shopify'], push: push('crm'), retryAfter: ['1s', '30m'] },
    shipping: { from, sources: ['shopify'], where: { 'header:x-shopify-topic': 'orders/paid' } },
    analytics: { from, sources: ['stripe', 'shopify', 'warehouse'] },
  };
}
export const SUBSCRIPTIONS = Object.keys(subscriptionsFor(''));

const NAMES = [
  ...Object.keys(SOURCES).map((name) => `sources/${name}`),
  ...SUBSCRIPTIONS.map((name) => `subscriptions/${name}`),
];

/** The names of what is neither an example nor from an earlier demo. The shop could hide it, or send it made-up orders. */
export function ownNamesIn({ sources, subscriptions }: SetupList): string[] {
  const entries = [...sources, ...subscriptions];
  const ofShop = entries.filter(({ kind, name, origin }) => origin === 'file' && NAMES.includes(`${kind}/${name}`));
  return entries
    .filter((one) => ofShop.length < NAMES.length || !ofShop.includes(one))
    .filter(({ name, origin, entry }) => name !== 'demo' || origin !== 'file' || 'push' in entry)
    .map(({ name }) => name);
}

/** Adds the shop to both files, and writes new secrets beside them. */
export function addShop(files: ShopFiles, endpointUrl: string): Secrets {
  const [stripe = '', shopify = '', warehouse = ''] = Object.keys(SOURCES).map((name) =>
    newSecret(files.sources, name),
  );
  for (const name of ['billing', 'crm']) newSecret(files.subscriptions, name);
  addTo(files.sources, 'sources', SOURCES);
  addTo(files.subscriptions, 'subscriptions', subscriptionsFor(endpointUrl));
  return { stripe, shopify, warehouse };
}

function newSecret(file: string, name: string): string {
  const secret = randomBytes(32).toString('base64');
  writeFileSync(join(dirname(file), `${name}.secret`), secret, { mode: 0o600 });
  return secret;
}

function addTo(path: string, field: string, entries: object): void {
  const file = JSON.parse(readFileSync(path, 'utf8')) as Record<string, object>;
  writeFileSync(`${path}.new`, `${JSON.stringify({ [field]: { ...file[field], ...entries } }, null, 2)}\n`);
  renameSync(`${path}.new`, path);
}
