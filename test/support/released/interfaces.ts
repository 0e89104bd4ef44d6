// Tests compare with the interfaces of the last release only, but open the data of every release.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const INTERFACES = ['client.tgz', 'lists.json', 'openapi.json', 'responses.json'];

/** Removes the client, lists and responses of every other release in `folder`. */
export function keepInterfacesOf(release: string, folder: string): void {
  for (const other of readdirSync(folder).filter((name) => name !== release))
    for (const file of INTERFACES) rmSync(join(folder, other, file), { force: true });
}
