// Opens the folder or bucket of an archive.
export { openFileStore } from '../../../lib/object-store/open-file-store.ts';
export { parsePlace } from '../../../lib/object-store/place.ts';
