// Builds the console and the manual into dist: a script and a style sheet for each, the pages of the manual, and the fonts.
// Plain JavaScript, because npm runs it on any Node.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'vite';
import { renderManual } from './manual/render.mjs';

const { resolve } = createRequire(import.meta.url);
const here = (path) => fileURLToPath(new URL(path, import.meta.url));

const FONTS = {
  'text.woff2': '@fontsource-variable/inter/files/inter-latin-wght-normal.woff2',
  'code.woff2': '@fontsource/jetbrains-mono/files/jetbrains-mono-latin-400-normal.woff2',
};
const INCLUDED = [
  'preact',
  'uplot',
  'minisearch',
  'csv-stringify',
  '@fontsource-variable/inter',
  '@fontsource/jetbrains-mono',
];

/** In one step, because an instance may be starting meanwhile. */
function write(name, content) {
  const path = here(`dist/${name}`);
  if (existsSync(path) && readFileSync(path).equals(Buffer.from(content))) return;
  mkdirSync(here('dist'), { recursive: true });
  writeFileSync(`${path}.${process.pid}`, content);
  renameSync(`${path}.${process.pid}`, path);
}

// With another value, such as that of a test runner, Vite would build for development.
process.env.NODE_ENV = 'production';

async function bundle(name, entry) {
  const { output } = await build({
    root: here('.'),
    configFile: false,
    logLevel: 'warn',
    build: {
      write: false,
      cssCodeSplit: false,
      modulePreload: false,
      rolldownOptions: {
        input: here(entry),
        // It would warn on every busy machine.
        checks: { bundlerTimings: false },
        output: { entryFileNames: `${name}.js`, assetFileNames: `${name}[extname]`, codeSplitting: false },
      },
    },
  });
  for (const { fileName, code, source = code } of output) {
    // The service puts it into the page as it is.
    if (/<\/(script|style)|<!--|\r/i.test(source)) throw new Error(`${fileName} has text that would end its element`);
    write(fileName, source);
  }
}

await bundle('console', 'src/main.tsx');
await bundle('manual', 'src/manual/main.ts');
write('manual.json', JSON.stringify(renderManual(here('..'))));
for (const [name, path] of Object.entries(FONTS)) write(name, readFileSync(resolve(path)));
function licenceOf(name) {
  // Not every package exports its package.json.
  const paths = resolve
    .paths(name)
    .flatMap((folder) => ['LICENSE', 'LICENSE.txt'].map((file) => join(folder, name, file)));
  return readFileSync(paths.find(existsSync)).toString();
}
write('LICENSE', INCLUDED.map((name) => `${name}\n\n${licenceOf(name)}`).join('\n'));
