// Sends many events again, drops them or downloads them. It counts them first, and shows how far it is.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { SubscriptionState } from '../../../client/index.ts';
import { cutCellsText } from '../../../client/csv-table.ts';
import { counted, localInput, number, sum } from '../format.ts';
import { failureOf, isOutcomeUnknown, messageOf, useSession } from '../session.ts';
import { heldText } from '../subscriptions/backlog.tsx';
import { announce, bad, Dialog, good } from '../ui/actions.tsx';
import { saveFile } from '../ui/download.ts';
import { Tiles } from '../ui/fields.tsx';
import { Icon } from '../ui/icon.tsx';
import { Notice } from '../ui/parts.tsx';
import { lookOf, StatusBadge } from '../ui/status.tsx';
import { refreshAll } from '../use-data.ts';
import { useWindowEvent } from '../use-window-event.ts';
import { SEARCH_AGAIN } from '../router.ts';
import { type Amount, amountText } from './amounts.ts';
import { downloadSteps, type Format } from './download-file.ts';
import {
  type Change,
  type Choice,
  choicesFor,
  chosenAtFirst,
  eventsAmong,
  type Step,
  stepsFor,
  unchangeable,
} from './plan.ts';
import { collect, MAX_SELECTED, patiently, type Selected, type Selection } from './selection.ts';

type BulkAction = Change | 'download';
type Task = {
  readonly action: BulkAction;
  readonly selection: Selection;
  /** Its button has shown the count, so it begins without a further question. */
  readonly isConfirmed?: boolean;
};

const WHY_LEFT_OUT = {
  resend: 'sent again, delivered, on their way or erased meanwhile',
  drop: 'delivered, taken by a worker or erased meanwhile, or too many queued events are dropped already',
  download: 'erased or expired',
} as const;
const FORMATS = [
  ['csv', 'CSV', 'For spreadsheets: a row for each event, and a column for each field.'],
  ['ndjson', 'NDJSON', 'For programs: a line of JSON for each event. A spreadsheet could run its texts as formulas.'],
] as const;
const OPEN = 'bulk-action';
const WORDS = {
  resend: { title: 'Send again', icon: 'send', verb: 'Send', past: 'Sent', after: ' again' },
  drop: { title: 'Drop', icon: 'trash', verb: 'Drop', past: 'Dropped', after: '' },
  download: { title: 'Download', icon: 'download', verb: 'Download', past: 'Downloaded', after: '' },
} as const;

export const openBulk = (detail: Task): void => void dispatchEvent(new CustomEvent(OPEN, { detail }));

export function BulkButton(task: Task) {
  const { title, icon } = WORDS[task.action];
  return (
    <button class="button" onClick={() => openBulk(task)}>
      <Icon name={icon} />
      {title}…
    </button>
  );
}

/** The buttons that the API key may use. */
export function BulkButtons({ selection }: Pick<Task, 'selection'>) {
  const { access } = useSession();
  const actions = access.may.manage ? (['resend', 'drop', 'download'] as const) : (['download'] as const);
  return (
    <>
      {actions.map((action) => (
        <BulkButton key={action} action={action} selection={selection} />
      ))}
    </>
  );
}

/** Use it once, outside of the views: a list or a group of errors can vanish while its events are changed. */
export function BulkDialogs() {
  const [task, setTask] = useState<Task | null>(null);
  useWindowEvent(OPEN, ({ detail }: CustomEvent<Task>) => setTask(detail));
  return task && <BulkDialog {...task} onClose={() => setTask(null)} />;
}

type Run = Amount & {
  readonly steps: Step[];
  readonly subscriptions: ReadonlySet<string>;
  /** The deliveries or events of the steps that have ended, and those on which they had an effect. */
  handled: number;
  changed: number;
  /** Those of a step whose response was lost. */
  unknown: number;
};

function BulkDialog({ action, selection, isConfirmed, onClose }: Task & { readonly onClose: () => void }) {
  const { client, textClient } = useSession();
  const closed = useRef(new AbortController()).current;
  const { signal } = closed;
  const [countedSoFar, setCountedSoFar] = useState(0);
  const [selected, setSelected] = useState<Selected | null>(null);
  const [choices, setChoices] = useState<readonly Choice[]>([]);
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set());
  const [format, setFormat] = useState<Format>('csv');
  const cutCells = useRef(0);
  const onCut = (cells: number): void => void (cutCells.current += cells);
  const seen = useRef<{ readonly at: string; readonly states: readonly SubscriptionState[] }>(null);
  const run = useRef<Run | null>(null);
  const [handled, setHandled] = useState(0);
  const [isBusy, setBusy] = useState(true);
  const [failure, setFailure] = useState<string | null>(null);
  const { title, icon, verb, past, after } = WORDS[action];

  async function attempt(work: () => Promise<void>): Promise<void> {
    setBusy(true);
    setFailure(null);
    await work().catch((error: unknown) =>
      setFailure(run.current?.unknown ? failureOf(error, 'whether the last step was done') : messageOf(error)),
    );
    setBusy(false);
  }
  async function count(): Promise<void> {
    if (action === 'resend') {
      const { now } = await patiently(signal, () => client.access({ signal }));
      seen.current = { at: now, states: await patiently(signal, () => client.subscriptions({ signal })) };
    }
    const found = await collect(client, selection, signal, setCountedSoFar);
    const offered = action === 'download' || found.isTooMany ? [] : choicesFor(action, found.events);
    const first = chosenAtFirst(offered, 'filter' in selection ? selection.filter : {});
    setSelected(found);
    setChoices(offered);
    setChosen(first);
    if (isConfirmed === true && first.size > 0) await perform(planOf(found, offered, first));
  }
  function planOf({ events }: Selected, offered: readonly Choice[], keys: ReadonlySet<string>): Run {
    const name = `events-${localInput(Date.now()).replaceAll(/[T:]/g, '-')}`;
    const steps =
      action === 'download'
        ? downloadSteps(events, name, { format, textClient, save: saveFile, onCut, signal })
        : stepsFor(client, action, events, keys, seen.current?.at);
    const subscriptions = new Set(offered.filter(({ key }) => keys.has(key)).map(({ subscription }) => subscription));
    return { ...amountOf(events, offered, keys), steps, subscriptions, handled: 0, changed: 0, unknown: 0 };
  }
  function amountOf(events: Selected['events'], offered: readonly Choice[], keys: ReadonlySet<string>): Amount {
    if (action === 'download') return { total: events.length, events: events.length };
    return {
      total: sum(offered.map(({ key, count: size }) => (keys.has(key) ? size : 0))),
      events: eventsAmong(events, keys),
    };
  }
  /** After an error, another call continues with the step that has failed. */
  async function perform(plan: Run): Promise<void> {
    run.current = plan;
    try {
      for (let [step] = plan.steps; step !== undefined && !signal.aborted; [step] = plan.steps) {
        plan.changed += await step.run();
        plan.handled += step.size;
        plan.unknown = 0;
        plan.steps.shift();
        setHandled(plan.handled);
      }
    } catch (error) {
      if (action !== 'download' && isOutcomeUnknown(error)) plan.unknown = plan.steps[0]?.size ?? 0;
      throw error;
    } finally {
      if (signal.aborted || plan.steps.length === 0) end(plan);
    }
  }
  function resultOf(plan: Run): string {
    const { subscriptions, changed } = plan;
    const amount = amountText(plan, changed);
    if (action === 'download') return `${past} ${amount}.`;
    const where = subscriptions.size === 1 ? [...subscriptions].join() : counted(subscriptions.size, 'subscription');
    if (action === 'drop') return `${past} ${amount} from ${where}.`;
    const held = heldText(seen.current?.states.filter(({ name }) => subscriptions.has(name)) ?? []);
    return held === '' ? `${past} ${amount} again to ${where}.` : `Queued ${amount} again for ${where}.${held}`;
  }
  function end(plan: Run): void {
    const { total, handled: done, changed, unknown } = plan;
    const doubt =
      unknown === 0 ? '' : ` It is not known what became of ${done > 0 ? 'another ' : ''}${amountText(plan, unknown)}.`;
    const result = done === 0 && unknown > 0 ? '' : resultOf(plan);
    const left = done === changed ? '' : ` ${number(done - changed)} left out: ${WHY_LEFT_OUT[action]}.`;
    const cut = cutCells.current === 0 ? '' : ` ${cutCellsText(cutCells.current)}`;
    if (done === total) announce((left + cut === '' ? good : bad)(result + left + cut));
    else
      announce(bad(action === 'download' ? 'The download was stopped.' : `Stopped. ${(result + left + doubt).trim()}`));
    if (!signal.aborted) onClose();
    if (action === 'download') return;
    refreshAll();
    dispatchEvent(new Event(SEARCH_AGAIN));
  }
  function close(): void {
    closed.abort();
    // A step that is on its way ends by itself, and is counted.
    if (!isBusy && run.current !== null) end(run.current);
    onClose();
  }
  useEffect(() => {
    void attempt(count);
    return () => closed.abort();
  }, []);

  const plan = run.current;
  const amount = amountOf(selected?.events ?? [], choices, chosen);
  const { total } = amount;
  const canBegin = !isBusy && (selected === null || (total > 0 && !selected.isTooMany));
  const begin = (): Promise<void> =>
    attempt(selected === null ? count : () => perform(plan ?? planOf(selected, choices, chosen)));
  return (
    <Dialog title={title} help="docs/console.md#act-on-many-events" onClose={close}>
      <p role="status">
        <b>
          {selected === null
            ? `Counting… ${counted(countedSoFar, 'event')} so far.`
            : selected.isTooMany
              ? `More than ${counted(MAX_SELECTED, 'event')} found.`
              : `${counted(selected.events.length, 'event')} found.`}
        </b>
      </p>
      {selected?.isTooMany === true && (
        <Notice tone="warn">
          These are too many for a browser. Choose a shorter time, or use Replay on the page of the subscription, or{' '}
          <code>items export</code>.
        </Notice>
      )}
      {selected?.isPartial === true && (
        <Notice tone="warn">Events may be missing, because a part of the archive cannot be read.</Notice>
      )}
      {selected?.isTooMany === false && plan === null && action === 'download' && (
        <Tiles label="Format" options={FORMATS} value={format} onChange={(one) => setFormat(one as Format)} />
      )}
      {selected?.isTooMany === false && plan === null && action !== 'download' && (
        <Choices action={action} choices={choices} chosen={chosen} onChange={setChosen} />
      )}
      {selected?.isTooMany === false && plan === null && action !== 'download' && (
        <Unchangeable change={action} events={selected.events} />
      )}
      {plan !== null && (
        <div class="stack tight">
          <progress class="meter" aria-label={past} max={plan.total} value={handled} />
          <p class="muted">
            {number(handled)} of {number(plan.total)}. Keep this page open.
          </p>
        </div>
      )}
      {failure !== null && <Notice tone="bad">{failure}</Notice>}
      <div class="row end">
        <button class="button" onClick={close}>
          {plan === null ? 'Cancel' : 'Stop'}
        </button>
        <button
          class={`button ${action === 'drop' ? 'danger' : 'primary'}`}
          aria-disabled={!canBegin}
          onClick={() => canBegin && void begin()}
        >
          <Icon name={icon} />
          {failure !== null ? 'Continue' : total === 0 ? title : `${verb} ${amountText(amount)}${after}`}
        </button>
      </div>
    </Dialog>
  );
}

function Unchangeable({ change, events }: Pick<Selected, 'events'> & { readonly change: Change }) {
  const parts = unchangeable(change, events).map(
    ([status, count]) => `${number(count)} ${lookOf(status).word.toLowerCase()}`,
  );
  if (parts.length === 0) return null;
  return (
    <p class="muted">
      Cannot be {change === 'drop' ? 'dropped' : 'sent again'}: {parts.join(', ')}.
    </p>
  );
}

type ChoicesProps = {
  readonly action: Change;
  readonly choices: readonly Choice[];
  readonly chosen: ReadonlySet<string>;
  readonly onChange: (chosen: ReadonlySet<string>) => void;
};

function Choices({ action, choices, chosen, onChange }: ChoicesProps) {
  if (choices.length === 0) {
    return action === 'drop' ? (
      <p>None can be dropped. Only events that are parked, failing, waiting or queued can be.</p>
    ) : (
      <p>None can be sent again. Events that are queued or on their way are delivered anyway.</p>
    );
  }
  const toggle = (key: string): void =>
    onChange(new Set(chosen.has(key) ? [...chosen].filter((one) => one !== key) : [...chosen, key]));
  const stillDue = sum(choices.map((one) => (chosen.has(one.key) || one.status === 'parked' ? 0 : one.count)));
  const has = (...statuses: string[]): boolean =>
    choices.some((one) => chosen.has(one.key) && statuses.includes(one.status));
  return (
    <>
      <div class="deliveries" role="group" aria-label="Deliveries">
        {choices.map(({ key, subscription, status, httpStatus, count }) => (
          <label key={key} class="check">
            <input type="checkbox" checked={chosen.has(key)} onChange={() => toggle(key)} />
            <span class="row">
              <span>
                <b>{number(count)}</b> in {subscription}
              </span>
              <StatusBadge status={status} />
              {httpStatus !== null && <span class="muted">HTTP {httpStatus}</span>}
            </span>
          </label>
        ))}
      </div>
      {action === 'drop' && (
        <p class="muted">They are not delivered. The events stay saved, and you can still send them later.</p>
      )}
      {action === 'drop' && stillDue > 0 && (
        <Notice tone="warn">
          {stillDue === 1 ? '1 delivery' : `${number(stillDue)} deliveries`} that you have not selected will still be
          made.
        </Notice>
      )}
      {action === 'resend' && has('parked') && (
        <p class="muted">
          With <code>"whenParked": "continue"</code>, parked events no longer wait for their order key.
        </p>
      )}
      {action === 'resend' && has('dropped', 'skipped', 'delivered', 'outdated', 'unknown') && (
        <p class="muted">If a parked event holds their order key, they wait until you retry or drop that event.</p>
      )}
      {has('delivered', 'unknown') && (
        <Notice tone="warn">
          Delivered events come a second time with the same id, so a handler that does not skip known ids handles them
          twice.
        </Notice>
      )}
      {has('outdated') && (
        <Notice tone="warn">
          Outdated events come with that mark. A handler that ignores the mark overwrites newer data.
        </Notice>
      )}
    </>
  );
}
