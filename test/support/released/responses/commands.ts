// Command lines of `items`: their exit codes, and what they save. Never change one: add another.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Session } from './session.ts';

const FILES = {
  'first.csv': 'id,name\n1,x\n2,y\n',
  'changed.csv': 'id,name\n1,CHANGED\n3,z\n',
  'spaces.csv': 'k, v\n1, two \n"3",""\n',
  'lines.txt': 'one\n\n two \n{"j":1}\n',
  'log.txt': '[INFO] started\n[WARN] slow\n',
  'wrapped.json': '{"data":[{"w":1},{"w":2}],"has_more":false}\n',
  'order.json': '{\n "id": 5,\n "lines": [{"s":1},{"s":2}]\n}\n',
  'mixed.ndjson': '{"m":1}\nnot json\n{"content":"c"}\n7\n',
  'list.json': '[{"l":1.50},"s",null]',
};
const LINES = [
  'post hello',
  'find hello',
  'find none',
  'get x',
  ...Object.keys(FILES).map((name, i) => `import ${name}${i < 2 ? ' --dedup-key /id' : ''}`),
];

export async function commands(session: Session): Promise<void> {
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(session.dir, name), text);
  const known = new Set<string>();
  for (const line of LINES) {
    const { exitCode } = await session.run('client/cli/main.ts', ...line.split(' '));
    const { text } = await session.send(null, 'GET /v1/items?limit=1000');
    const { items } = JSON.parse(text) as { items: { content: unknown }[] };
    const saved = items.map(({ content }) => JSON.stringify(content)).filter((content) => !known.has(content));
    for (const content of saved) known.add(content);
    session.keep(`items ${line}`, { exitCode, saved: saved.toSorted().join(' ') });
  }
}
