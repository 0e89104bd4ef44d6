// What a notice is, and the item that carries it.
import type { NewItem } from '../../model/content.ts';
import { inSpace, SERVICE_SPACE } from '../../model/space.ts';
import { manualPath, sectionFor } from '../status/manual-links.ts';
import type { Problem, ProblemKind } from '../status/report.ts';

export const NOTICES = inSpace(SERVICE_SPACE, 'notices');
export const HEARTBEAT = inSpace(SERVICE_SPACE, 'heartbeat');

/** Chats take little more. */
const MAX_TEXT_LENGTH = 1_000;

/** The content of an item of either source. */
export type Notice = {
  readonly kind: ProblemKind | 'test' | 'heartbeat';
  readonly name: string | null;
  /** `closed`: the problem is no longer found, but nothing shows that its cause is gone. */
  readonly state: 'open' | 'reminder' | 'resolved' | 'closed';
  /** When the problem was first seen, as in RFC 3339. */
  readonly since: string;
  /** The same in all notices about one problem. */
  readonly problem: string;
  readonly text: string;
  /** Its page in the console. Only the path while the address of the console is unknown. */
  readonly url: string;
  /** The same for its section of the manual, while the problem lasts. */
  readonly manualUrl?: string;
};

export type Subject = Pick<Notice, 'kind' | 'name' | 'text'> & Pick<Problem, 'path'> & { readonly sinceMs: number };

export function noticeOf(subject: Subject, state: Notice['state'], consoleOrigin: string | null): Notice {
  const { kind, name, sinceMs, text, path } = subject;
  const needsAction = (state === 'open' || state === 'reminder') && kind !== 'test' && kind !== 'heartbeat';
  return {
    kind,
    name,
    state,
    since: new Date(sinceMs).toISOString(),
    problem: `${kind}:${name ?? ''}:${sinceMs}`,
    text: text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH - 1).toWellFormed()}…` : text,
    url: `${consoleOrigin ?? ''}${path}`,
    ...(needsAction && { manualUrl: `${consoleOrigin ?? ''}${manualPath(sectionFor(subject))}` }),
  };
}

export const itemOf = (notice: Notice, dedupKey: string): NewItem => ({
  content: { kind: 'json', text: JSON.stringify(notice) },
  details: { dedupKey },
});

/** What an instance knows while notices cannot be saved. The push workers post it themselves. */
export type Outage = {
  /** Empty while notices can be saved. Otherwise the first one is the outage itself. */
  readonly problems: readonly Problem[];
  readonly consoleOrigin: string | null;
  /** Another site is the active one, so this one does not use its Redis. */
  readonly isPassive?: true;
  /** The subscriptions of notices that are paused for a while, each with the end as in RFC 3339. */
  readonly mutedUntil?: Readonly<Record<string, string>>;
};
