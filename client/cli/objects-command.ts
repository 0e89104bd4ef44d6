// items objects: the current state of one object or of all, and the history of one.
import { type Command, EXIT, textOf, UsageError } from './command.ts';
import { stringifyExactly } from './exact-json.ts';

export const objects: Command = {
  summary: 'Prints the newest version of an object, its history, or without a KEY the newest versions of all.',
  usage: '[KEY] [options]',
  help: `  --history           all versions of the object, newest first
  --source NAME       the API client or webhook source that has saved them; by default that of the API key`,
  options: { history: { type: 'boolean', default: false }, source: { type: 'string' } },
  deadlineSeconds: 60,
  async run({ client, output, signal, values, positionals }) {
    const [key] = positionals;
    const isHistory = values['history'] === true;
    if (positionals.length > 1 || (isHistory && key === undefined)) throw new UsageError('Give one KEY.');
    const call = { source: textOf(values, 'source'), signal };
    let count = 0;
    if (key === undefined || isHistory) {
      for await (const { items } of key === undefined ? client.objects(call) : client.history(key, call)) {
        count += items.length;
        if (items.length > 0) await output.line(items.map((item) => stringifyExactly(item)).join('\n'));
      }
    } else {
      const item = await client.newest(key, call);
      if (item !== null) await output.json(item);
      if (item?.contentExpired === true) {
        output.say('The content of the newest version has expired.');
        return EXIT.notFound;
      }
      count = Number(item !== null);
    }
    if (count > 0) return EXIT.ok;
    const owner = call.source ?? 'This client';
    const what = key === undefined ? 'objects' : `${isHistory ? '' : 'current '}version of ${JSON.stringify(key)}`;
    output.say(`${owner} has no ${what}.${call.source === undefined ? ' --source names another one.' : ''}`);
    return key === undefined ? EXIT.ok : EXIT.notFound;
  },
};
