// Builds the console into dist: one script, one style sheet and the fonts. Plain JavaScript, because npm runs it on any Node.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { build } from 'vite';

const { resolve } = createRequire(import.meta.url);
const here = (path) => fileURLToPath(new URL(path, import.meta.url));

const FONTS = {
  'text.woff2': '@fontsource-variable/inter/files/inter-latin-wght-normal.woff2',
  'code.woff2': '@fontsource/jetbrains-mono/files/jetbrains-mono-latin-400-normal.woff2',
};
const INCLUDED = ['preact', 'uplot', '@fontsource-variable/inter', '@fontsource/jetbrains-mono'];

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
const { output } = await build({
  root: here('.'),
  configFile: false,
  logLevel: 'warn',
  build: {
    write: false,
    cssCodeSplit: false,
    modulePreload: false,
    rolldownOptions: {
      input: here('src/main.tsx'),
      output: { entryFileNames: 'console.js', assetFileNames: 'console[extname]', codeSplitting: false },
    },
  },
});

for (const { fileName, code, source = code } of output) {
  // The service puts it into the page as it is.
  if (/<\/(script|style)|<!--|\r/i.test(source)) throw new Error(`${fileName} has text that would end its element`);
  write(fileName, source);
}
for (const [name, path] of Object.entries(FONTS)) write(name, readFileSync(resolve(path)));
const licenceOf = (name) => readFileSync(resolve(`${name}/package.json`).replace(/package\.json$/, 'LICENSE'), 'utf8');
write('LICENSE', INCLUDED.map((name) => `${name}\n\n${licenceOf(name)}`).join('\n'));
