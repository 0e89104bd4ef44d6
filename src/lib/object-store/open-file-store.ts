// Opens a folder or a bucket.
import { type FileStore, THE_ARCHIVE } from './file-store.ts';
import { FolderStore } from './folder-store.ts';
import type { FileLocation, BucketAccess } from './place.ts';

export async function openFileStore(place: FileLocation, access: BucketAccess, noun = THE_ARCHIVE): Promise<FileStore> {
  if (place.kind === 'folder') return new FolderStore(place.path, noun);
  // The SDK is large, so only installations with a bucket load it.
  const { BucketStore } = await import('./bucket-store.ts');
  return new BucketStore(place, access, noun);
}
