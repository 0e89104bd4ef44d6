// The page of something that the API key cannot open. An operator's status has its problems if it is in another space.
import { sectionFor } from '../../../src/features/status/manual-links.ts';
import { useSession } from '../session.ts';
import { backlogsElsewhere, BacklogTable } from '../subscriptions/backlog.tsx';
import { HasLinks, Help } from '../ui/help.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Empty, Notice } from '../ui/parts.tsx';
import { toneOf } from './problems.ts';
import { useStatus } from './use-status.ts';

const KINDS = {
  subscription: { section: 'subscriptions', otherwise: 'It may have been deleted, or your API key may not see it.' },
  source: { section: 'sources', otherwise: 'It may have been removed, or belong to another space than your API key.' },
  'API client': {
    section: 'clients',
    otherwise: 'Its API keys may have been revoked, or belong to another space than yours.',
  },
} as const;

type Props = {
  readonly kind: keyof typeof KINDS;
  readonly name: string;
  /** Its configuration, if the API key may read that. */
  readonly definition?: Readonly<Record<string, unknown>> | undefined;
};

export function OtherSpace({ kind, name, definition }: Props) {
  const status = useStatus();
  const space = definition?.['space'] as string | undefined;
  const isAdmin = Boolean(useSession().access.spaces);
  // It is new, or has an error that its page shows; or an admin is on the way into its space.
  if (definition !== undefined && (space === undefined || isAdmin)) return null;
  const { section, otherwise } = KINDS[kind];
  const path = `/console/${section}/${encodeURIComponent(name)}`;
  return (
    <Loaded data={status}>
      {(snapshot) => {
        const problems = snapshot?.openProblems.filter((one) => one.path === path) ?? [];
        const backlogs = backlogsElsewhere(snapshot, []).filter((one) => kind === 'subscription' && one.name === name);
        if (space === undefined && problems.length + backlogs.length === 0) {
          return (
            <div class="card">
              <Empty icon="search" title={`No ${kind} has this name`}>
                <p>{otherwise}</p>
              </Empty>
            </div>
          );
        }
        return (
          <>
            {problems.map((problem) => (
              <Notice key={problem.text} tone={toneOf(problem)}>
                {problem.text} <Help section={sectionFor(problem)} />
              </Notice>
            ))}
            {backlogs.length > 0 && (
              <div class="card">
                <HasLinks.Provider value={false}>
                  <BacklogTable backlogs={backlogs} />
                </HasLinks.Provider>
              </div>
            )}
            <div class="card padded stack tight">
              <p>
                This {kind} is in another space than your API key. To see its events and act on them, sign in with an
                admin API key, or with one of that space:
              </p>
              <pre class="command">
                ./items key create NAME --space {space ?? 'SPACE'} --scopes items:read,subscriptions:manage
              </pre>
            </div>
          </>
        );
      }}
    </Loaded>
  );
}
