// The copy of the stored configuration in the holding location, with its secrets still encrypted. An instance that starts while Redis is
// away verifies webhooks by it.
import { isMissing } from '../../lib/object-store/errors.ts';
import { type FileStore, overwrite } from '../../lib/object-store/file-store.ts';
import type { SetupSnapshot } from '../setup/stored-entry.ts';
import { reasonOf } from './holding-location.ts';
import { LABEL, readLabel } from './label.ts';

/** Beside the label, where no listing of held files looks. */
export const SETUP_COPY = 'setup.json';
const FORMAT = 1;
const FIRST_READ_BYTES = 262_144;
const RETRY_MS = 2_000;

export class SetupCopy {
  readonly #files: FileStore;
  /** The stamp that the location has, as far as this instance knows. */
  #stamp = '';
  #writing: Promise<void> = Promise.resolve();
  #failure: { readonly reason: string; readonly atMs: number } | null = null;

  constructor(files: FileStore) {
    this.#files = files;
  }

  get problem(): string | null {
    return (
      this.#failure &&
      `The sources and subscriptions cannot be copied to ${this.#files.location}: ${this.#failure.reason}. An instance that starts while Redis is down would not know the latest changes.`
    );
  }

  /** Null if there is none that this version can read. Throws `FileError`. */
  async read(): Promise<SetupSnapshot | null> {
    try {
      for (let length = FIRST_READ_BYTES; ; length *= 8) {
        const bytes = await this.#files.read(SETUP_COPY, 0, length);
        if (bytes.length === length) continue;
        const { format, stamp, records } = JSON.parse(bytes.toString()) as SetupSnapshot & { readonly format: number };
        if (format !== FORMAT || typeof stamp !== 'string' || !(records instanceof Object)) return null;
        this.#stamp ||= stamp;
        return { stamp, records };
      }
    } catch (error) {
      if (error instanceof SyntaxError || isMissing(error)) return null;
      throw error;
    }
  }

  /** Writes the newest snapshot unless the location has it. One write follows the other. Never rejects. */
  keep(newest: () => SetupSnapshot): Promise<void> {
    return (this.#writing = this.#writing.then(() => this.#write(newest())));
  }

  async #write(snapshot: SetupSnapshot): Promise<void> {
    if (snapshot.stamp === this.#stamp || performance.now() - (this.#failure?.atMs ?? -Infinity) < RETRY_MS) return;
    try {
      // In the folder of a volume that is not mounted, it would be hidden later.
      if ((await readLabel(this.#files)) === null) throw new Error(`it has no ${LABEL}`);
      await overwrite(this.#files, SETUP_COPY, Buffer.from(`${JSON.stringify({ format: FORMAT, ...snapshot })}\n`));
      [this.#stamp, this.#failure] = [snapshot.stamp, null];
    } catch (error) {
      this.#failure = { reason: reasonOf(error), atMs: performance.now() };
    }
  }
}
