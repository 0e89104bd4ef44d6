// Runs before each file that shares its process. Fake timers that one leaves would make later ones hang.
import timers from 'node:timers';

if (globalThis.setTimeout !== timers.setTimeout || globalThis.setInterval !== timers.setInterval) {
  throw new Error('An earlier file has left fake timers, or spied on one: Vitest puts that back after the file.');
}
