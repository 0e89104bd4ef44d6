// Opens a folder or a bucket.
import { type FileStore, THE_ARCHIVE } from './file-store.ts';
import { FolderStore } from './folder-store.ts';
import type { FileLocation, BucketAccess } from './location.ts';

export async function openFileStore(
  location: FileLocation,
  access: BucketAccess,
  noun = THE_ARCHIVE,
): Promise<FileStore> {
  if (location.kind === 'folder') return new FolderStore(location.path, noun);
  // The SDK is large, so only installations with a bucket load it.
  const { BucketStore } = await import('./bucket-store.ts');
  return new BucketStore(location, access, noun);
}
