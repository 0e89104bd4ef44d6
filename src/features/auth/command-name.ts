// How users start a command: by a script in a checkout, by the program of the package where that is installed.

/** The package is built, so its modules are JavaScript. */
export const IS_CHECKOUT = import.meta.url.endsWith('.ts');

/** What comes before the arguments, such as `npm run key --`. */
export const commandName = (name: 'up' | 'key' | 'shards' | 'check-files' | 'archive'): string =>
  IS_CHECKOUT ? `npm run ${name} --` : `item-integration ${name}`;
