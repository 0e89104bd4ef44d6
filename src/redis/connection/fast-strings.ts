// Undoes a side effect of loading ioredis. Version 6.0.0 has a class that extends String. That leaves String.prototype in a
// slow mode of V8, in which `charCodeAt` takes six times as long in the whole process.

/** Call it after ioredis is loaded. A loop over an object with this prototype restores the fast mode. */
export function restoreFastStrings(): void {
  for (const _ in Object.create(String.prototype));
}
