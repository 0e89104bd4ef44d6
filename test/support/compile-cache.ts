// For programs that a test starts with an environment of their own. vitest.config.ts says what the cache saves.
const { NODE_COMPILE_CACHE } = process.env;

export const COMPILE_CACHE: Readonly<Record<string, string>> =
  NODE_COMPILE_CACHE === undefined ? {} : { NODE_COMPILE_CACHE };
