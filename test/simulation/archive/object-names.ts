// Which items are versions of which object, in the plans of objects.ts.
import { crc32 } from 'node:zlib';

export const OBJECTS = ['apple', 'pear', 'plum', 'fig', null] as const;

/** The text of an item in a plan with objects. It begins with the key of its object, if it has one. */
export const asVersion = (text: string): string => {
  const object = OBJECTS[crc32(text) % OBJECTS.length];
  return object ? `${object}: ${text}` : text;
};

export const objectIn = (text: string): string | undefined => /^(\w+): /.exec(text)?.[1];
