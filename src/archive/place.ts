// Opens the folder or bucket of an archive.
export { openFileStore } from '../files/open-file-store.ts';
export { parsePlace } from '../files/place.ts';
