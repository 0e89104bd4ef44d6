// Lets Node keep the stripped and compiled form of the modules that are loaded after this one, which halves the start of a
// command. Plain JavaScript, so that with `node --import`, not even the type stripper is loaded.
import { statSync } from 'node:fs';
import module from 'node:module';
import { fileURLToPath } from 'node:url';

const packages = fileURLToPath(new URL('../../node_modules', import.meta.url));

// Whoever can write the cache can run code, so it is beside the code. Files of another user, such as root, would be in the
// way of the owner's "npm ci". Node works without a cache if it cannot write one.
if (statSync(packages, { throwIfNoEntry: false })?.uid === (process.geteuid?.() ?? 0))
  module.enableCompileCache?.(`${packages}/.cache/compiled`);
