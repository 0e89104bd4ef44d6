// Reads what the push workers need to sign requests in the schemes of their senders.
import { existsSync } from 'node:fs';
import { FileError, type ReadFile } from '../../lib/json-file/json-file.ts';
import { inSpace } from '../../model/space.ts';
import type { Signer } from '../sources/signing/sign-anew.ts';
import { readSources } from '../sources/source-file.ts';

/** By the name of the source, with its space. Sources without a signature, password or token are missing. */
export type Signers = ReadonlyMap<string, Signer>;

/** If the file has a mistake, the `previous` ones stay, as in the instances. Null if there are none yet. */
export function readSigners(path: string | undefined, readFile: ReadFile, previous: Signers | null): Signers | null {
  if (path === undefined) return new Map();
  try {
    const signers = new Map<string, Signer>();
    for (const { name, space, signer } of readSources(path, false, readFile).values()) {
      if (signer !== null) signers.set(inSpace(space, name), { ways: signer.ways, secrets: signer.secrets });
    }
    return signers;
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return previous ?? (existsSync(path) ? null : new Map());
  }
}
