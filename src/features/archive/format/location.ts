// Opens the folder or bucket of an archive.
export { openFileStore } from '../../../lib/object-store/open-file-store.ts';
export { parseLocation } from '../../../lib/object-store/location.ts';
