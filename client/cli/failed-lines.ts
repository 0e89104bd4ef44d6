// The file of failed lines, with their number and reason.
import type { ProblemDetail } from '../contract.ts';
import { AppendedFile } from './appended-file.ts';
import type { LineTag } from './import-lines.ts';

type Failure = { readonly code: string; readonly detail: string; readonly errors?: readonly ProblemDetail[] };

/** The error in words, with its place in the line. */
export function reasonFor(line: number, { detail, errors = [] }: Failure): string {
  const [first] = errors;
  const why = first === undefined ? detail : `${first.pointer ?? first.parameter ?? ''} ${first.detail}`.trim();
  return `Line ${line}: ${why}.`;
}

export class FailedLines {
  readonly #file: AppendedFile;
  /** Why the first line failed, as a sentence; empty before a failure. */
  firstReason = '';
  /** Whether a line has failed because its deduplication key is saved with another content. */
  hasTakenKey = false;

  /** See `AppendedFile.open`. */
  static async open(path: string, keptBytes: number): Promise<FailedLines> {
    return new FailedLines(await AppendedFile.open(path, keptBytes));
  }

  private constructor(file: AppendedFile) {
    this.#file = file;
  }

  get path(): string {
    return this.#file.path;
  }

  async add(tag: LineTag, failure: Failure): Promise<void> {
    this.firstReason ||= reasonFor(tag.line, failure);
    this.hasTakenKey ||= failure.code === 'dedup-key-taken';
    await this.list(tag, failure);
  }

  /** Also for a line that has not failed, but whose content may not be saved. */
  async list({ line, bytes }: LineTag, { code, detail, errors = [] }: Failure): Promise<void> {
    const input = Buffer.from(bytes).toString();
    await this.#file.add(JSON.stringify({ line, code, detail, ...(errors.length === 0 ? {} : { errors }), input }));
  }

  async flush(): Promise<number> {
    return await this.#file.flush();
  }

  async close(): Promise<void> {
    await this.#file.close();
  }
}
