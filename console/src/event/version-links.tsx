// The number of a version, with links to the previous and the newest one of its object.
import { number } from '../format.ts';
import { pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { SLOW_MS, useData } from '../use-data.ts';
import type { Version } from './stored-event.ts';

type Props = Version & { readonly id: string; readonly source: string };

export function VersionLinks({ id, source, versionOf, versionNumber = 0, previousId }: Props) {
  const { client } = useSession();
  const newest = useData(id, (signal) => client.newest(versionOf, { source, signal }), SLOW_MS).value;
  return (
    <>
      {number(versionNumber)}
      {newest?.id === id && ', the newest'}
      {previousId !== undefined && (
        <>
          {' · '}
          <a href={pathTo('events', previousId)}>Previous version</a>
        </>
      )}
      {newest && newest.id !== id && (
        <>
          {' · '}
          <a href={pathTo('events', newest.id)}>Newest version</a>
        </>
      )}
    </>
  );
}
