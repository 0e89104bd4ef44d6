// Erases a person: searches all events, lets somebody review them, and erases the chosen ones.
import { useEffect, useRef, useState } from 'preact/hooks';
import { type Choice, eraseReviewed, type Receipt } from '../../../client/erase-person.ts';
import type { SearchPage } from '../../../client/index.ts';
import { findHits, type Hits, MAX_HITS, type SearchProgress } from '../../../client/person-search.ts';
import { counted, number } from '../format.ts';
import { messageOf, useSession } from '../session.ts';
import { announce, bad, Dialog } from '../ui/actions.tsx';
import { useOnce } from '../ui/once.ts';
import { Notice } from '../ui/parts.tsx';
import { SLOW_MS, useData } from '../use-data.ts';
import { HiddenEvents } from './hidden-events.tsx';
import { keepReceipt } from './kept-receipts.ts';
import { RECEIPT_HELP, ReceiptView, receiptTitle, saveReceipt } from './receipt-view.tsx';
import { choiceOf, type Decisions, Review } from './review.tsx';

const NOTHING: Choice = { chosen: [], histories: [] };

const union = (...lists: (readonly string[] | undefined)[]): string[] => [
  ...new Set(lists.flatMap((ids) => ids ?? [])),
];
const isEmpty = ({ chosen, histories }: Choice): boolean => chosen.length + histories.length === 0;

const summaryOf = ({ chosen, histories }: Choice): string =>
  [
    ...(chosen.length > 0 || histories.length === 0 ? [counted(chosen.length, 'event')] : []),
    ...(histories.length > 0 ? [`the history of ${counted(histories.length, 'event')}`] : []),
  ].join(' and ');

/** A request whose response was lost may have erased its event. */
const unknownOutcome = (asked: Choice): string => `It is not known how much of ${summaryOf(asked)} is erased.`;

/** The part of an unfinished erasure that a new search no longer finds. The receipt must have it, too. */
function goneOf({ chosen, histories }: Choice, { events }: Hits): Choice {
  const found = new Map(events.map((hit) => [hit.id, hit]));
  return {
    chosen: chosen.filter((id) => !found.has(id)),
    histories: histories.filter((id) => !found.get(id)?.history),
  };
}

type Props = { readonly text: string; readonly onClose: (hasErased: boolean) => void };

export function EraseDialog({ text, onClose }: Props) {
  const { client, access } = useSession();
  const [hits, setHits] = useState<Hits | null>(null);
  const [decisions, setDecisions] = useState<Decisions>(new Map());
  /** What the service was asked to erase since the last receipt. */
  const [asked, setAsked] = useState(NOTHING);
  /** It has the ids of all rounds in this dialog. */
  const [made, setMade] = useState<{ readonly receipt: Receipt; readonly isKept: boolean } | null>(null);
  const [step, setStep] = useState<'review' | 'erase' | 'receipt'>('review');
  const [isBusy, once] = useOnce();
  const [work, setWork] = useState('');
  const [failure, setFailure] = useState<string | null>(null);
  const begunAt = useRef<string | null>(null);
  /** "Search again" goes on from here, also after a failure. */
  const searched = useRef<SearchProgress | null>(null);
  const onProgress = async (progress: SearchProgress): Promise<void> => void (searched.current = progress);
  const closed = useRef(new AbortController()).current;
  const { signal } = closed;
  const onPage = ({ progress }: SearchPage): void => setWork(`Searching all events: ${Math.floor(100 * progress)}%`);

  const run = (what: string, task: () => Promise<void>): void =>
    once(async () => {
      setWork(what);
      setFailure(null);
      await task().catch((error: unknown) => setFailure(messageOf(error)));
      setWork('');
    });
  const search = (): void =>
    run('Searching all events…', async () => {
      setHits(null);
      setStep('review');
      setHits(await findHits(client, [text], { signal, onPage, onProgress, from: searched.current }));
    });
  useEffect(() => {
    search();
    return () => closed.abort();
  }, []);

  const events = hits?.events ?? [];
  const choice = choiceOf(events, decisions);
  const erase = (found: Hits): void =>
    run('Erasing…', async () => {
      const gone = goneOf(asked, found);
      const [chosen, histories] = [union(gone.chosen, choice.chosen), union(gone.histories, choice.histories)];
      const isChosen = new Set(chosen);
      const excluded = events.map(({ id }) => id).filter((id) => !isChosen.has(id));
      const erased = union(made?.receipt.erased, chosen);
      const kept = { begunAt: (begunAt.current ??= new Date().toISOString()) };
      keepReceipt(access.space, { ...kept, begun: { chosen: erased, excluded } });
      setAsked({ chosen, histories });
      setStep('erase');
      let count = 0;
      const onErased = (): void => setWork(`Erasing: ${number(++count)} of ${number(chosen.length)}`);
      const review = { texts: [text], chosen, histories, excluded, progress: searched.current };
      const last = await eraseReviewed(client, review, { signal, onErased, onPage, onProgress });
      const receipt = { ...last, erased, erasedHistory: union(made?.receipt.erasedHistory, last.erasedHistory) };
      setMade({ receipt, isKept: keepReceipt(access.space, { ...kept, receipt }) });
      setAsked(NOTHING);
      setStep('receipt');
    });
  function close(): void {
    if (!isEmpty(asked)) announce(bad(`Stopped. ${unknownOutcome(asked)} Open “Erasure receipts” to find out.`));
    if (made?.isKept === false) saveReceipt(made.receipt);
    onClose(begunAt.current !== null);
  }

  if (step === 'receipt' && made !== null) {
    return (
      <Dialog title={receiptTitle(made.receipt)} help={RECEIPT_HELP} onClose={close}>
        <ReceiptView made={made.receipt} isKept={made.isKept} onSearch={search} onClose={close} />
      </Dialog>
    );
  }
  const needsOnlyReceipt = isEmpty(choice) && begunAt.current !== null;
  const canErase = !isBusy && hits?.isCut === false && (!isEmpty(choice) || needsOnlyReceipt);
  return (
    <Dialog title="Erase the events with this text?" help="docs/erasure.md" onClose={close}>
      <div class="erasure">
        {failure !== null && (
          <Notice tone="bad">
            {failure} {!isEmpty(asked) && `${unknownOutcome(asked)} Trying again is safe.`}
          </Notice>
        )}
        {hits?.isCut === true && (
          <Notice tone="warn">
            More than {number(MAX_HITS)} events have this text, which is too many to review. Search for a longer one.
          </Notice>
        )}
        {hits?.unsearched.map((sentence) => (
          <Notice key={sentence} tone="warn">
            {sentence}
          </Notice>
        ))}
        {/* After a failure, only a new search can say which of these events still exist. */}
        {hits?.isCut === false && step === 'review' && (
          <Review
            hits={events}
            isAllSearched={hits.unsearched.length === 0}
            decisions={decisions}
            onChange={setDecisions}
          />
        )}
        <Hidden />
        <p role="status" class="muted">
          {work || null}
        </p>
        <div class="row end">
          <button class="button" onClick={close}>
            {step === 'erase' ? 'Stop' : 'Cancel'}
          </button>
          <button class="button" aria-disabled={isBusy} onClick={search}>
            Search again
          </button>
          <button class="button danger" aria-disabled={!canErase} onClick={() => canErase && erase(hits)}>
            {step === 'erase' && !isBusy
              ? 'Try again'
              : needsOnlyReceipt
                ? 'Get the receipt'
                : `Erase ${summaryOf(choice)}`}
          </button>
        </div>
      </div>
    </Dialog>
  );
}

function Hidden() {
  const { client } = useSession();
  const { value, error } = useData('erasure', (signal) => client.erasureStatus({ signal }), SLOW_MS);
  if (value !== undefined) return <HiddenEvents status={value} />;
  return error === null ? null : (
    <Notice tone="warn">Held and rejected webhooks are unknown. {messageOf(error)}</Notice>
  );
}
