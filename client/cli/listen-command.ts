// items listen: brings the items of a subscription to a handler on this machine, as a push would send them.
import { readFileSync } from 'node:fs';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { decodeText } from '../../src/lib/json-file/decode-text.ts';
import { type Destination, keyIn } from '../../src/features/push-request/outgoing-request.ts';
import { readPulled } from '../../src/features/push-request/pulled-items.ts';
import { AGENT_OPTIONS, Connection } from '../../src/push/connection.ts';
import { Worker } from '../worker.ts';
import { type Command, type Context, EXIT, onlyArgument, textOf, UsageError, type Values } from './command.ts';
import { Forwarder } from './forwarder.ts';

/** Time for a debugger. */
const TIMEOUT_SECONDS = 300;
const MAX_TIMEOUT_SECONDS = 86_400;
const CTRL_C = '\u0003';

export const listen: Command = {
  summary: 'Brings the items of a subscription to a handler on your machine.',
  usage: 'NAME --forward-to URL [options]',
  help: `  --forward-to URL    your handler, such as http://localhost:3000/hooks
  --secret TEXT       sign each request with this secret, in the scheme of its sender
  --secret-file FILE  the same, from a file
  --as FORM           "original": the request as it came (default); "item": the item as JSON
  --append-path       add the path that followed the name of the source to the URL
  --timeout SECONDS   how long the handler has for a request (${TIMEOUT_SECONDS})`,
  options: {
    'forward-to': { type: 'string' },
    secret: { type: 'string' },
    'secret-file': { type: 'string' },
    as: { type: 'string', default: 'original' },
    'append-path': { type: 'boolean' },
    timeout: { type: 'string', default: `${TIMEOUT_SECONDS}` },
  },
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, values } = context;
    const subscription = client.subscription(onlyArgument(context, 'NAME'));
    const destination = destinationOf(values);
    const channel = subscription.channel((text) => readPulled(Buffer.from(text)), pullFieldsOf(values));
    const Agent = destination.url.protocol === 'https:' ? HttpsAgent : HttpAgent;
    const connection = new Connection(new Agent(AGENT_OPTIONS), timeoutOf(values));
    // An unknown name or a wrong key ends the command before it says that it listens.
    const { problem } = await subscription.state({ signal: context.signal });
    if (problem !== null) output.say(`${subscription.name}: ${problem}`);

    const end = new AbortController();
    const { signal } = end;
    signal.addEventListener('abort', () => connection.close());
    const forwarder = new Forwarder({ connection, destination, channel, output, signal });
    const stopKeys = readKeys(context, () => void forwarder.sendLastAgain(), end);
    output.say(
      `Forwarding ${subscription.name} to ${destination.url.href}. Press r to send the last one again, q to quit.`,
    );
    const onInterruption = (error: Error): void => output.say(`${error.message}; trying again`);
    try {
      await new Worker(channel, forwarder.forward.bind(forwarder), { signal, onInterruption }).run();
    } finally {
      stopKeys();
      end.abort();
    }
    return EXIT.ok;
  },
};

function destinationOf(values: Values): Destination {
  const given = textOf(values, 'forward-to');
  if (given === undefined) throw new UsageError('Give --forward-to, such as http://localhost:3000/hooks.');
  const address = given.includes('://') ? given : `http://${given}`;
  if (!/^https?:/.test(address) || !URL.canParse(address))
    throw new UsageError(`--forward-to is not an http URL: "${given}".`);
  const secret = secretOf(values);
  return {
    url: new URL(address),
    appendPath: values['append-path'] === true,
    keys: secret === undefined ? [] : [keyIn(secret)],
    headers: {},
    signerOf: ({ original }) => (secret === undefined ? null : { ways: original?.ways ?? [], secrets: [secret] }),
  };
}

function secretOf(values: Values): string | undefined {
  const [text, path] = [textOf(values, 'secret'), textOf(values, 'secret-file')];
  if (text !== undefined && path !== undefined) throw new UsageError('Give --secret or --secret-file, not both.');
  const secret = path === undefined ? text : readSecretFile(path);
  if (secret === '' || secret?.includes('\n') === true) throw new UsageError('Give exactly one secret, on one line.');
  return secret;
}

function readSecretFile(path: string): string {
  try {
    return decodeText(readFileSync(path)).trim();
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UsageError(`--secret-file ${path} cannot be read: ${code ?? message}.`);
  }
}

function pullFieldsOf(values: Values): object {
  const form = textOf(values, 'as');
  if (form !== 'original' && form !== 'item') throw new UsageError(`--as must be original or item, not "${form}".`);
  return form === 'original' ? { original: true } : {};
}

function timeoutOf(values: Values): number {
  const seconds = Number(textOf(values, 'timeout'));
  if (seconds > 0 && seconds <= MAX_TIMEOUT_SECONDS) return seconds;
  throw new UsageError(`--timeout must be a number of seconds, up to ${MAX_TIMEOUT_SECONDS}.`);
}

/** Reads single keys, and aborts `end` for q or a signal. The result restores the terminal. */
function readKeys({ signal }: Context, onRepeat: () => void, end: AbortController): () => void {
  const { stdin } = process;
  const onKeys = (keys: Buffer): void => {
    for (const key of keys.toString().toLowerCase()) {
      if (key === 'r') onRepeat();
      // In raw mode, Ctrl-C is a key and no signal.
      if (key === 'q' || key === CTRL_C) end.abort();
    }
  };
  signal.addEventListener('abort', () => end.abort(), { once: true });
  if (stdin.isTTY) stdin.setRawMode(true);
  // Without an input, as under nohup, it still forwards.
  stdin.on('data', onKeys).on('error', () => {});
  return () => {
    if (stdin.isTTY) stdin.setRawMode(false);
    stdin.off('data', onKeys).pause();
  };
}
