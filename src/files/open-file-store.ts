// Opens a folder or a bucket.
import type { FileStore } from './file-store.ts';
import { FolderStore } from './folder-store.ts';
import type { FileLocation, BucketAccess } from './place.ts';

export async function openFileStore(place: FileLocation, access: BucketAccess): Promise<FileStore> {
  if (place.kind === 'folder') return new FolderStore(place.path);
  // The SDK is large, so only installations with a bucket load it.
  const { BucketStore } = await import('./bucket-store.ts');
  return new BucketStore(place, access);
}
