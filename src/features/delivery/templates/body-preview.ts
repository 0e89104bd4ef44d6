// What a push with placeholders would send for recent events. Nothing is sent.
import type { Item } from '../../../model/item.ts';
import { yieldIfDue } from '../../../lib/slices.ts';
import { typeWarningsOf } from './content-type.ts';
import { linkTo } from './placeholder-values.ts';
import { placeholderNamesOf, type RequestTemplate } from './request-template.ts';
import { templateWriter } from './template-writer.ts';
import { namesInUrl } from './url-template.ts';
import { sourceOfItem } from '../../sources/shown-item.ts';
import type { SourceLookup } from '../../sources/source.ts';

export const MAX_PREVIEWS = 10;
export const MAX_PREVIEW_LENGTH = 20_000;

const NO_PUBLIC_URL = 'push.body: without the setting PUBLIC_URL, {link} can have a wrong host, or none';

type Deps = {
  readonly publicUrl: string | null;
  readonly sources: SourceLookup;
  readonly notices: { outage(): { readonly consoleOrigin: string | null } } | null;
};

export async function previewOf(push: RequestTemplate, items: readonly Item[], deps: Deps) {
  const { type, write, warnings: ofChat } = templateWriter(push, push.url ?? new URL('https://unknown.invalid'));
  const lacksUrl = deps.publicUrl === null && placeholderNamesOf(push).includes('link');
  const warnings = new Set([...(lacksUrl ? [NO_PUBLIC_URL] : []), ...ofChat, ...typeWarningsOf(push)]);
  const onDoubt = (warning: string): void => void warnings.add(warning);
  const consoleOrigin = deps.publicUrl ?? deps.notices?.outage().consoleOrigin ?? null;
  const bodyOf = (item: Item) => {
    const sender = sourceOfItem(item, deps.sources)?.senderName ?? undefined;
    const filled = write({ item, sender, onDoubt, link: linkTo(item, consoleOrigin), nowMs: Date.now() });
    const common = { id: item.id, type: type ?? '' };
    if ('error' in filled) return { ...common, body: null, isCut: false, error: filled.error };
    const body = filled.body ?? '';
    return {
      ...common,
      ...(namesInUrl(push.url).length > 0 && { path: filled.url.pathname + filled.url.search }),
      ...(push.headers !== undefined && { headers: filled.headers }),
      body: body.slice(0, MAX_PREVIEW_LENGTH).toWellFormed(),
      isCut: body.length > MAX_PREVIEW_LENGTH,
      error: null,
    };
  };
  const bodies = [];
  for (const item of items.slice(0, MAX_PREVIEWS)) {
    await yieldIfDue();
    bodies.push(bodyOf(item));
  }
  return { bodies, warnings: [...warnings] };
}
