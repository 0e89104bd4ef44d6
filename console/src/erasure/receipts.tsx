// Lists the receipts that this browser keeps, and opens them again.
import { useState } from 'preact/hooks';
import { existingOf, type Receipt, receiptOfInterrupted, withStatus } from '../../../client/erase-person.ts';
import { counted } from '../format.ts';
import { useSession } from '../session.ts';
import { Dialog } from '../ui/actions.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Clock } from '../ui/time.tsx';
import { useData } from '../use-data.ts';
import { useWindowEvent } from '../use-window-event.ts';
import { type KeptReceipt, keptReceipts, RECEIPTS_CHANGED, removeReceipt } from './kept-receipts.ts';
import { RECEIPT_HELP, ReceiptView, receiptTitle } from './receipt-view.tsx';

const titleOf = (kept: KeptReceipt): string =>
  'receipt' in kept
    ? receiptTitle(kept.receipt)
    : `Interrupted while erasing ${counted(kept.begun.chosen.length, 'event')}`;

export function ReceiptsButton() {
  const { space, may } = useSession().access;
  const [all, setAll] = useState(() => keptReceipts(space));
  const [isListed, setListed] = useState(false);
  const [opened, setOpened] = useState<KeptReceipt | null>(null);
  useWindowEvent(RECEIPTS_CHANGED, () => setAll(keptReceipts(space)));
  useWindowEvent('storage', () => setAll(keptReceipts(space)));
  return (
    <>
      {may.erase && all.length > 0 && (
        <button class="button" onClick={() => setListed(true)}>
          Erasure receipts
        </button>
      )}
      {opened !== null && <Reopened kept={opened} onClose={() => setOpened(null)} />}
      {isListed && opened === null && <Receipts all={all} onOpen={setOpened} onClose={() => setListed(false)} />}
    </>
  );
}

type ListProps = {
  readonly all: readonly KeptReceipt[];
  readonly onOpen: (kept: KeptReceipt) => void;
  readonly onClose: () => void;
};

function Receipts({ all, onOpen, onClose }: ListProps) {
  const { space } = useSession().access;
  const [doomed, setDoomed] = useState<string | null>(null);
  return (
    <Dialog title="Erasure receipts" help={RECEIPT_HELP} onClose={onClose}>
      <div class="erasure">
        <p>Only this browser has them. Download each for your records.</p>
        {all.length > 0 && (
          <ul class="hits">
            {all.map((kept) => (
              <li key={kept.begunAt}>
                <p>
                  <b>{titleOf(kept)}</b>{' '}
                  <span class="muted">
                    <Clock at={kept.begunAt} />
                  </span>
                </p>
                <div class="row">
                  <button class="button" onClick={() => onOpen(kept)}>
                    Open
                  </button>
                  {doomed === kept.begunAt ? (
                    <button class="button danger" onClick={() => removeReceipt(space, kept)}>
                      Remove for good
                    </button>
                  ) : (
                    <button class="button" onClick={() => setDoomed(kept.begunAt)}>
                      Remove…
                    </button>
                  )}
                </div>
              </li>
            ))}
          </ul>
        )}
        <div class="row end">
          <button class="button" onClick={onClose}>
            Close
          </button>
        </div>
      </div>
    </Dialog>
  );
}

function Reopened({ kept, onClose }: { readonly kept: KeptReceipt; readonly onClose: () => void }) {
  const { client } = useSession();
  async function load(signal: AbortSignal): Promise<Receipt> {
    if ('begun' in kept) return await receiptOfInterrupted(client, kept.begun, signal);
    const { at, erased } = kept.receipt;
    const returned = await existingOf(client, erased, signal);
    return withStatus({ ...kept.receipt, returned }, await client.erasureStatus({ at, signal }));
  }
  const data = useData(kept.begunAt, load, null);
  return (
    <Dialog title={data.value ? receiptTitle(data.value) : titleOf(kept)} help={RECEIPT_HELP} onClose={onClose}>
      <Loaded data={data}>{(made) => <ReceiptView made={made} isKept onClose={onClose} />}</Loaded>
    </Dialog>
  );
}
