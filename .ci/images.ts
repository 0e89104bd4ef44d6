// The images of others that we ship or build on. As a program, it prints them, one on each line.
import { readFileSync } from 'node:fs';
import { NODE_IMAGE } from '../stack/node-image.ts';

const named = ['docker-compose.yml', 'ops/compose/keep-redis.sh'].flatMap(
  (path) => readFileSync(path, 'utf8').match(/(?<=image: |IMAGE:-|^NEWEST\w+=)[\w./-]+:v?\d+\.\d+\.\d+/gm) ?? [],
);

export const PINNED_IMAGES = [...new Set([NODE_IMAGE, ...named])];

if (import.meta.main) console.log(PINNED_IMAGES.join('\n'));
