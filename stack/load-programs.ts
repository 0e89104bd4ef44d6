// Fills Node's compile cache, see up.mjs. Node compiles all imports before it runs one, and an invalid setting ends the first.
/* oxlint-disable import/no-unassigned-import */
import '../src/lib/object-store/bucket-store.ts';
import '../src/main.ts';
import '../src/archiver/main.ts';
import '../src/keeper/main.ts';
import '../src/push/main.ts';
