// The receipt of an erasure, which stays up to date while it is shown.
import { leftoversOf, type Receipt, receiptName, receiptText, withStatus } from '../../../client/erase-person.ts';
import { canBeHurried, type ErasureLocation, locationTitle } from '../../../client/erasure.ts';
import { counted } from '../format.ts';
import { messageOf, useSession } from '../session.ts';
import { saveFile } from '../ui/download.ts';
import { Icon } from '../ui/icon.tsx';
import { Badge, Notice, type Tone } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { HiddenEvents } from './hidden-events.tsx';

const LOOKS: Readonly<Record<ErasureLocation['state'], readonly [word: string, tone: Tone]>> = {
  done: ['Done', 'good'],
  pending: ['Pending', 'warn'],
  retained: ['Retained', 'info'],
  'out-of-reach': ['Out of reach', 'plain'],
};

export const RECEIPT_HELP = 'docs/erasure.md#the-receipt';

export const receiptTitle = ({ erased }: Receipt): string => `Erased ${counted(erased.length, 'event')}`;

export const saveReceipt = (receipt: Receipt): void => saveFile(receiptName(receipt.at), receiptText(receipt));

type Props = {
  readonly made: Receipt;
  /** Whether the browser has stored it. */
  readonly isKept: boolean;
  readonly onSearch?: () => void;
  readonly onClose: () => void;
};

export function ReceiptView({ made, isKept, onSearch, onClose }: Props) {
  const { client } = useSession();
  const { at, erasedHistory = [] } = made;
  const { value: status, error } = useData(at, (signal) => client.erasureStatus({ at, signal }), LIVE_MS);
  const receipt = status === undefined ? made : withStatus(made, status);
  const leftovers = leftoversOf(receipt);
  return (
    <div class="erasure">
      {error !== null && <Notice tone="bad">This receipt may be out of date. {messageOf(error)}</Notice>}
      {leftovers.length > 0 ? (
        <Notice tone="warn">
          <b>Not complete: search again.</b>
          {leftovers.map((sentence) => (
            <p key={sentence}>{sentence}</p>
          ))}
        </Notice>
      ) : receipt.isComplete ? (
        <Notice tone="good">
          <b>Complete, except for what is out of reach.</b>
        </Notice>
      ) : (
        <Notice tone="info">
          <b>The events can no longer be read, and some locations are pending.</b>
          {canBeHurried(receipt) && (
            <p>
              An operator can clean the archive and Redis at once with <code>./items erase --now</code>. Without Docker,
              add <code>--data</code> and the folder of the data.
            </p>
          )}
        </Notice>
      )}
      <p>
        {receipt.excluded.length > 0 && `You have kept ${counted(receipt.excluded.length, 'event')}. `}
        {erasedHistory.length > 0 &&
          `The texts in the history of ${counted(erasedHistory.length, 'event')} are erased. `}
        <b>Download the receipt for your records.</b> It has the ids, and not the text.{' '}
        {isKept
          ? 'The service does not store it, but this browser keeps it under “Erasure receipts” on the page of the events.'
          : 'Neither the service nor this browser stores it, so it is also downloaded when you close this.'}{' '}
        <code>items erase --status FILE</code> brings it up to date.
      </p>
      <HiddenEvents status={receipt} />
      <ul class="locations" aria-label="Locations">
        {receipt.locations.map((location) => {
          const { state, detail, dueAt } = location;
          return (
            <li key={locationTitle(location)}>
              <Badge tone={LOOKS[state][1]}>{LOOKS[state][0]}</Badge>
              <p>
                <b>{locationTitle(location)}:</b>{' '}
                <span class="muted">
                  {detail} {dueAt !== null && ['Due by ', <Clock key="due" at={dueAt} />, '.']}
                </span>
              </p>
            </li>
          );
        })}
      </ul>
      <div class="row end">
        <button class="button" onClick={onClose}>
          Close
        </button>
        {onSearch && (
          <button class="button" onClick={onSearch}>
            Search again
          </button>
        )}
        <button class="button primary" onClick={() => saveReceipt(receipt)}>
          <Icon name="download" />
          Download the receipt
        </button>
      </div>
    </div>
  );
}
