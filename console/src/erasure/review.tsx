// The found events of an erasure. Each row shows all that is erased of its event.
import { type Choice, proposalFor } from '../../../client/erase-person.ts';
import { hasExactMatch, type Hit, isOnlyInHistory } from '../../../client/person-search.ts';
import { Deliveries, Snippet, titleOf } from '../events/event-table.tsx';
import { counted } from '../format.ts';
import { pathTo } from '../router.ts';
import { Checkbox } from '../ui/fields.tsx';
import { Badge } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';

type Erased = 'event' | 'history' | 'nothing';
/** What the reviewer has set, by id. It outlasts a further search. */
export type Decisions = ReadonlyMap<string, Erased>;

export function choiceOf(hits: readonly Hit[], decisions: Decisions): Choice {
  const proposal = proposalFor(hits.filter(({ id }) => !decisions.has(id)));
  const decided = (what: Erased): Hit[] => hits.filter(({ id }) => decisions.get(id) === what);
  return {
    chosen: [...proposal.chosen, ...decided('event').map(({ id }) => id)],
    histories: [...proposal.histories, ...decided('history').flatMap(({ id, history }) => (history ? id : []))],
  };
}

type Props = {
  readonly hits: readonly Hit[];
  readonly isAllSearched: boolean;
  readonly decisions: Decisions;
  readonly onChange: (decisions: Decisions) => void;
};

export function Review({ hits, isAllSearched, decisions, onChange }: Props) {
  if (hits.length === 0 && !isAllSearched) return <p>Nothing was found in what could be searched.</p>;
  if (hits.length === 0) return <p>No event has this text, in itself or in its delivery history.</p>;
  const choice = choiceOf(hits, decisions);
  const [chosen, histories] = [new Set(choice.chosen), new Set(choice.histories)];
  const decide = (some: readonly Hit[], what: Erased): void =>
    onChange(new Map([...decisions, ...some.map(({ id }) => [id, what] as const)]));
  const group = (some: readonly Hit[], what: string) =>
    some.length > 1 && (
      <Checkbox
        label={`All ${counted(some.length, 'event')} ${what}`}
        value={some.every(({ id }) => chosen.has(id))}
        onChange={(isOn) => decide(some, isOn ? 'event' : 'nothing')}
      />
    );
  return (
    <>
      <p>
        These events have the text in themselves or in their delivery history, whatever the filters. Only exact matches
        are selected. <b>What is not selected is not touched.</b> Erasing cannot be undone, and ends pending deliveries.
      </p>
      {group(
        hits.filter(({ isExact }) => isExact),
        'with an exact match',
      )}
      {group(
        hits.filter((hit) => !hasExactMatch(hit) && !isOnlyInHistory(hit)),
        'without an exact match, which may be of other people',
      )}
      <ul class="hits">
        {hits.map((hit) => (
          <li key={hit.id}>
            <div>
              <label class="check">
                <input
                  type="checkbox"
                  checked={chosen.has(hit.id)}
                  onChange={() => decide([hit], chosen.has(hit.id) ? 'nothing' : 'event')}
                />
                <span>
                  <b>{titleOf(hit)}</b>{' '}
                  <span class="muted">
                    {hit.source}, <Clock at={hit.savedAt ?? hit.createdAt} />
                  </span>{' '}
                  {!hasExactMatch(hit) && <Badge tone="plain">No exact match</Badge>}
                  {!isOnlyInHistory(hit) && <Snippet {...hit.snippet} />}
                  {hit.history && <Snippet {...hit.history.snippet} />}
                  {hit.history && <Deliveries deliveries={hit.deliveries} />}
                </span>
              </label>
              {hit.history && !chosen.has(hit.id) && (
                <Checkbox
                  label="Keep the event, and erase only the errors, responses and differences in its history"
                  value={histories.has(hit.id)}
                  onChange={(isOn) => decide([hit], isOn ? 'history' : 'nothing')}
                />
              )}
            </div>
            <a
              href={pathTo('events', hit.id)}
              target="_blank"
              rel="opener"
              onClick={(click) => click.stopPropagation()}
            >
              Open
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}
