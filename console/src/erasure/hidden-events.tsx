// Warns of held and rejected webhooks, which no search finds, and offers to accept or discard the rejected ones.
import { hiddenIn } from '../../../client/erase-person.ts';
import type { ErasureStatus } from '../../../client/erasure.ts';
import { useSession } from '../session.ts';
import { RejectedCard } from '../sources/rejected.tsx';
import { Notice } from '../ui/parts.tsx';
import { LIVE_MS, useData } from '../use-data.ts';

export function HiddenEvents({ status }: { readonly status: ErasureStatus }) {
  return (
    <>
      {hiddenIn(status).map(({ kind, detail, sources = [] }) => (
        <div key={kind} class="stack">
          <Notice tone="warn">{detail}</Notice>
          {sources.length > 0 && <RejectedCards names={sources.map(({ name }) => name)} />}
        </div>
      ))}
    </>
  );
}

function RejectedCards({ names }: { readonly names: readonly string[] }) {
  const { client } = useSession();
  const sources = useData('sources', (signal) => client.sources({ signal }), LIVE_MS).value ?? [];
  return (
    <>
      {sources.map(
        ({ name, kept }) =>
          kept &&
          names.includes(name) && (
            <RejectedCard key={name} name={name} kept={kept} title={`Rejected requests to ${name}`} />
          ),
      )}
    </>
  );
}
