// Notes in the history of an item that a duplicate had another content.
import type { SaveOutcome } from '../../model/save.ts';
import type { NewItem } from '../../model/content.ts';
import type { HistoryAccess } from './recorder.ts';

export function noteDifferences(
  result: SaveOutcome | Error,
  sent: NewItem,
  { history }: { readonly history: HistoryAccess },
): void {
  if ('contentDiffers' in result && result.contentDiffers === true && !('contentExpired' in result.item))
    history.recorder.repeated(result.item, sent, 'isOutdated' in result);
}
