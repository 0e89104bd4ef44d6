// The Node that our images are built on.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './root.ts';

export const NODE_VERSION = /^ARG NODE_VERSION=(\S+)/m.exec(readFileSync(join(ROOT, 'Dockerfile'), 'utf8'))![1]!;
export const NODE_IMAGE = `node:${NODE_VERSION}-slim`;
