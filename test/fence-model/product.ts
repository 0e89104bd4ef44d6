// Loads the code that the model runs, whole or without one rule.
import { registerHooks } from 'node:module';
import type * as Rules from '../../src/keeper/fence-rules.ts';
import type * as Sessions from '../../src/keeper/fence-session.ts';
import type * as Change from '../../src/keeper/level-change.ts';
import type * as Confirmation from '../../src/redis/confirm/acknowledgement.ts';
import type * as Levels from '../../src/redis/masters/master-level.ts';
import { CONTROLS } from './controls.ts';

const SOURCE = new URL('../../src/', import.meta.url).href;

registerHooks({
  resolve(specifier, context, next) {
    const found = next(specifier, context);
    const { search } = new URL(context.parentURL ?? SOURCE);
    return found.url.startsWith(SOURCE) && !found.url.includes('?') ? { ...found, url: found.url + search } : found;
  },
  load(url, context, next) {
    const loaded = next(url, context);
    const { pathname, search } = new URL(url);
    const { file, text, by } = CONTROLS[search.slice(1)] ?? {};
    if (text === undefined || !pathname.endsWith(`/src/${file}`)) return loaded;
    const source = Buffer.from(loaded.source as string).toString();
    if (source.split(text).length !== 2) throw new Error(`src/${file} does not have this once: ${text}`);
    return { ...loaded, source: source.replace(text, () => by ?? '') };
  },
});

export type Product = typeof Rules &
  typeof Sessions &
  typeof Change &
  typeof Confirmation &
  typeof Levels & { readonly control: string };

const FILES = [
  'keeper/fence-rules',
  'keeper/fence-session',
  'keeper/level-change',
  'redis/confirm/acknowledgement',
  'redis/masters/master-level',
];

export async function loadProduct(control = ''): Promise<Product> {
  const modules = await Promise.all(FILES.map((file) => import(`${SOURCE}${file}.ts${control && `?${control}`}`)));
  return Object.assign({ control }, ...modules) as Product;
}
