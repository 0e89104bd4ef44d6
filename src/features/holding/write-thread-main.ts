// The program of the thread in write-thread.ts.
import { parentPort } from 'node:worker_threads';
import { explain } from '../../lib/object-store/errors.ts';
import { FolderStore } from '../../lib/object-store/folder-store.ts';
import { writeBesideLabel } from './label.ts';
import type { WriteReply, WriteRequest } from './write-thread.ts';

async function write({ location, noun, name, bytes }: WriteRequest): Promise<WriteReply> {
  try {
    return { hasLabel: await writeBesideLabel(new FolderStore(location, noun), name, Buffer.from(bytes)) };
  } catch (error) {
    return { failure: explain(error as Error) };
  }
}

parentPort?.on('message', (request: WriteRequest) => {
  void write(request).then((reply) => parentPort?.postMessage(reply, []));
});
