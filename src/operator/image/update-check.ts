#!/usr/bin/env node
// The command "update-check" of the image. It prints a script that runs this version's check of an update inside a running
// instance, which has the settings, the secrets and the way to Redis. Kubernetes cannot give those to another image at once.
//
//   docker run --rm NEW_IMAGE update-check | kubectl -n items exec -i deploy/items-api -- sh
import { execFileSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The check loads them, and the image of the previous release lacks them. The instance provides all others. */
const NEW_PACKAGES = ['node_modules/@exodus/bytes', 'node_modules/re2js'];

const cwd = fileURLToPath(new URL('../../..', import.meta.url));
const paths = ['package.json', 'src', ...globSync('client/*.ts', { cwd }), ...NEW_PACKAGES];
const code = execFileSync('tar', ['-cz', ...paths], { cwd, maxBuffer: Infinity });

console.log(`set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
ln -s /app/node_modules .
mkdir new
cd new
base64 -d <<'CODE' | tar -xz
${code.toString('base64').replaceAll(/.{76}(?!$)/g, '$&\n')}
CODE
node src/operator/image/check-in-instance.ts /app </dev/null`);
