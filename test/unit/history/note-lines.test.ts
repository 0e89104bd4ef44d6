// The stored format of attempts.
import { expect, test } from 'vitest';
import { lineOf, notesIn } from '../../../src/features/history/redis/note-lines.ts';

test.each([
  ['of 1.0.0 or of a pull', '["attempt","shop",5,"abcdef",1,"failed","no response",null,null,null]\n', undefined],
  ['of a push', '["attempt","shop",5,"abcdef",1,"failed","no response",null,null,null,"fnKWMl"]\n', 'fnKWMl'],
])('an attempt %s is read, and written the same way', (_name, line, requestDigest) => {
  const { notes } = notesIn(line);
  expect(notes).toMatchObject([{ error: 'no response', answer: null, requestDigest }]);
  expect(notes.map(lineOf)).toEqual([line]);
});
