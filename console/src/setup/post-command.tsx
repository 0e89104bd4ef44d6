// The command that posts a first event.
import { itemsUrlOf } from '../root.ts';
import { useSession } from '../session.ts';

export function PostCommand() {
  const { access } = useSession();
  const url = itemsUrlOf(access);
  const key = access.needsKey ? ' -H "authorization: Bearer $ITEMS_API_KEY"' : '';
  return (
    <pre class="command">
      {`curl ${url.includes('?') ? `'${url}'` : url}${key} \\\n  -H 'content-type: application/json' -d '{"content":{"order":17}}'`}
    </pre>
  );
}
