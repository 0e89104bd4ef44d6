// Groups the failing and parked items of a subscription by their last error.
import { setImmediate } from 'node:timers/promises';
import { comparePositions, type ItemPosition } from '../../model/log-id.ts';
import type { Deliveries } from '../delivery/deliveries.ts';
import { PARKED_BY_OPERATOR, type Trouble } from '../delivery/item-delivery.ts';
import { groupIdOf } from './error-pattern.ts';
import type { AttemptNote, HistoryStore } from './store.ts';

/** Of each state, over all partitions. */
const MAX_EXAMINED = 10_000;
/** Then saves and deliveries get a turn. */
const GROUPED_AT_ONCE = 100;
const UNKNOWN_ERROR = 'the error is no longer kept, or a worker put the item off without one';

type Deps = {
  readonly deliveries: Pick<Deliveries, 'newestIn'>;
  readonly store: Pick<HistoryStore, 'lastFailures'>;
  readonly partitions: number;
};

export type Failure = Pick<AttemptNote, 'status' | 'answer'> & { readonly error: string; readonly atMs: number | null };
type Member = { readonly position: ItemPosition; readonly state: Trouble['state'] };
export type ErrorGroup = { readonly id: string; latest: Failure; readonly members: Member[] };

/** The largest group first, and in each the newest item. */
export async function errorGroups(deps: Deps, name: string): Promise<{ groups: ErrorGroup[]; isComplete: boolean }> {
  const groups = new Map<string, ErrorGroup>();
  const most = Math.ceil(MAX_EXAMINED / deps.partitions);
  let isComplete = true;
  for (const state of ['parked', 'failing'] as const) {
    const partitions = Array.from({ length: deps.partitions }, (_, partition) => partition);
    const pages = await Promise.all(
      partitions.map((one) => deps.deliveries.newestIn(name, state, one, null, most + 1)),
    );
    isComplete &&= pages.every((page) => page.length <= most);
    const troubles = pages.flatMap((page) => page.slice(0, most));
    for (let from = 0; from < troubles.length; from += GROUPED_AT_ONCE) {
      const some = troubles.slice(from, from + GROUPED_AT_ONCE);
      const failures = await failuresOf(deps.store, name, some);
      some.forEach((trouble, i) => addTo(groups, trouble, failures[i] as Failure));
      await setImmediate();
    }
  }
  for (const { members } of groups.values()) members.sort((a, b) => comparePositions(b.position, a.position));
  return { groups: [...groups.values()].toSorted((a, b) => b.members.length - a.members.length), isComplete };
}

/** The last failure of each item, with the endpoint's answer if that is kept and can be read. */
export async function failuresOf(store: Deps['store'], name: string, troubles: readonly Trouble[]): Promise<Failure[]> {
  const positions = troubles.map(({ position }) => position);
  const notes = await store.lastFailures(name, positions).catch(() => []);
  return troubles.map(({ failure }, i) => {
    const note = notes[i] ?? null;
    if (note !== null && isLatest(note, failure)) return { ...note, error: note.error ?? '' };
    return { error: failure?.reason ?? UNKNOWN_ERROR, status: null, answer: null, atMs: failure?.atMs ?? null };
  });
}

/** An item that an operator has parked stays with those that failed like it. */
const isLatest = (note: AttemptNote, counted: Trouble['failure']): boolean =>
  counted === null ||
  note.error === counted.reason ||
  note.atMs > counted.atMs ||
  counted.reason === PARKED_BY_OPERATOR;

function addTo(groups: Map<string, ErrorGroup>, { position, state }: Trouble, failure: Failure): void {
  const id = groupIdOf(failure);
  const group = groups.get(id) ?? { id, latest: failure, members: [] };
  if ((failure.atMs ?? 0) > (group.latest.atMs ?? 0)) group.latest = failure;
  group.members.push({ position, state });
  groups.set(id, group);
}
