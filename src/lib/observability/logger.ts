// The logger of the process: JSON lines on standard output.
import { type DestinationStream, type Logger, type LoggerOptions, pino } from 'pino';
import { standardOutput } from './log-output.ts';

export type { Logger };

/** Lines are written earlier when they reach this length. */
const MAX_LINES_LENGTH = 65_536;

/**
 * Joins the log lines of one turn of the event loop into one write, which saves 7 % of the CPU of a real webhook.
 * `kill -9` loses the lines of the last turn. Asynchronous writing would lose more, or use unlimited memory.
 */
export class LineGatherer implements DestinationStream {
  readonly #out: DestinationStream;
  #lines = '';
  readonly #endTurn = (): void => this.flushSync();

  /** `out` receives one or more complete lines with each write. */
  constructor(out: DestinationStream) {
    this.#out = out;
  }

  write(line: string): void {
    if (this.#lines === '') setImmediate(this.#endTurn);
    this.#lines += line;
    if (this.#lines.length >= MAX_LINES_LENGTH) this.flushSync();
  }

  /** Writes all lines now. pino calls this after a fatal line. */
  flushSync(): void {
    const lines = this.#lines;
    this.#lines = '';
    if (lines !== '') this.#out.write(lines);
  }

  /** pino calls `flushSync` by this name in its own `flush`. */
  flush(): void {
    this.flushSync();
  }
}

/**
 * Levels: fatal ends the process; error needs a person; warn is a fault that the service handles; info is one line for
 * each request and state change. Never log secrets or anything that a client posted. Call `flush` before the process
 * ends.
 */
export function createLogger(level: string, destination: DestinationStream = new LineGatherer(standardOutput)): Logger {
  const options: LoggerOptions = {
    level,
    base: { pid: process.pid },
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label) => ({ level: label }), log: withKnownFields },
    // The default serializer would log every property of an error.
    serializers: { err: (fields: unknown) => fields },
  };
  return pino(options, destination);
}

/** Logs only known fields of errors, because objects can contain request headers or Redis arguments. */
function withKnownFields(fields: Record<string, unknown>): Record<string, unknown> {
  if (!Object.values(fields).some(isObject)) return fields;
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, known(value)]));
}

function known(value: unknown): unknown {
  if (value instanceof Error) return knownOfError(value);
  return isObject(value) ? '[object]' : value;
}

const isObject = (value: unknown): boolean => typeof value === 'object' && value !== null;

function knownOfError(error: Error): Record<string, unknown> {
  // pino includes the causes in message and stack.
  const { type, message, stack } = pino.stdSerializers.err(error);
  const { code, command, errors } = error as { code?: unknown; command?: { name?: unknown }; errors?: unknown };
  return {
    type,
    message,
    stack,
    code: textOnly(code),
    command: textOnly(command?.name),
    aggregateErrors: Array.isArray(errors) ? errors.map(known) : undefined,
  };
}

const textOnly = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);
