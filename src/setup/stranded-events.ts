// Warns of the events that can no longer be signed for their handler if a source loses its secret or its scheme.
import { inSpace } from '../items/space.ts';
import { nameOf } from '../sources/signing/auth-scheme.ts';
import type { Source } from '../sources/source.ts';
import type { Surroundings } from './entry-rules.ts';

type Deps = Pick<Surroundings, 'consumers' | 'deliveries'> & {
  /** Of all sources. Null if they cannot be counted now. */
  readonly heldWebhooks: () => Promise<number | null>;
};

/** Only the sender has a private key, so a push keeps such a signature as it is. */
const renewableWaysOf = (source: Source | undefined): string[] =>
  (source?.signer?.ways ?? []).filter(({ kind }) => kind !== 'public-key').map(nameOf);

const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;

/** `next` is undefined for a deletion. Throws `ServiceFailure`. */
export async function strandedWarnings(source: Source, next: Source | undefined, deps: Deps): Promise<string[]> {
  const kept = next?.space === source.space ? renewableWaysOf(next) : [];
  if (renewableWaysOf(source).every((way) => kept.includes(way))) return [];
  const pushed = [...deps.consumers().values()].filter(
    ({ push, space, sources }) =>
      push?.as === 'original' &&
      space === source.space &&
      sources?.includes(inSpace(source.space, source.name)) !== false,
  );
  if (pushed.length === 0) return [];
  // First, because a held webhook can become a waiting event meanwhile.
  const held = await deps.heldWebhooks();
  const states = await Promise.all(pushed.map(({ name }) => deps.deliveries.state(name)));
  const backlogs = states.flatMap((state) => {
    const open = state === null ? 0 : state.unread + state.leased + state.waiting + state.parked;
    return open === 0 ? [] : [`${count(open, 'event')} for ${state?.name}`];
  });
  const all = [...backlogs, ...(held === 0 ? [] : [held === null ? 'any held webhooks' : count(held, 'held webhook')])];
  if (all.length === 0) return [];
  return [
    `Not delivered yet: up to ${all.join(', ')}. Those of this source can then no longer be signed, so a handler that checks the signature rejects them. Wait until they are delivered, or restore the source later with the same name, scheme and secret.`,
  ];
}
