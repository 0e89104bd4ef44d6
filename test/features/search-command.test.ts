// `items search`, with real Redis and an archive.
import { expect, test } from 'vitest';
import type { FoundEvent } from '../../client/events.ts';
import { urlOf } from '../../src/http/app.ts';
import { event } from '../../stack/events.ts';
import { damage, pathsIn, webhooks } from '../support/archive.ts';
import { openEvents } from '../support/event-service.ts';
import { items as runItems, startItems } from '../support/items-command.ts';
import { command } from '../support/open-store.ts';

test('items search prints what it finds, and fails if the search is incomplete', async () => {
  const { storage, service, archiver, save } = await openEvents();
  const [id] = await save([command('\u001B[2J for Jo@example.com'), ...webhooks(0, 20)]);
  await archiver.trimAll();
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  const url = urlOf(service.app);
  expect(await runItems(url, 'search', 'jo@EXAMPLE.com', '--since', '2020-01-01')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      new RegExp(`^${id}  \\S+  anonymous\n    \uFFFD\\[2J for Jo@example.com\n$`),
    ) as unknown,
    stderr: expect.stringMatching(/^2020-01-01 is local time .*\n1 event found\.\n$/) as unknown,
  });
  const pasted = await startItems(url, ['search', '-', '--json'], JSON.stringify(JSON.parse(event(4).body), null, 4))
    .ended;
  expect((JSON.parse(pasted.stdout) as FoundEvent).dedupKey).toBe(event(4).key);
  expect(await runItems(url, 'search', 'nobody@example.org')).toMatchObject({ code: 4, stdout: '' });
  for (const path of pathsIn(storage.files, 'items')) damage(path);
  expect(await runItems(url, 'search', 'nobody@example.org', '--anywhere', '--ids')).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(/^Not searched: .*The search is incomplete/s) as unknown,
  });
});
