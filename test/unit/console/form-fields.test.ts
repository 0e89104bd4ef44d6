// The console reads the fields of a form in its charset.
import { expect, test } from 'vitest';
import { fieldOf } from '../../../console/src/event/form-fields.ts';

test.each([
  ['name=J%C3%BCrgen+M%2B', '', 'Jürgen M+'],
  ['name=J%FCrgen+Gr%F6%DFer', '; charset=ISO-8859-1', 'Jürgen Größer'],
  ['name=J%FCrgen', '', 'Jürgen'],
  ['name=J%FCrgen', '; charset=unheard-of', 'Jürgen'],
  ['name=%83e%83X%83g', '; charset="Shift_JIS"', 'テスト'],
  ['name=100%=ü', '', '100%=ü'],
])('%s%s', (written, charset, value) => {
  expect(fieldOf(written, `application/x-www-form-urlencoded${charset}`)).toEqual(['name', value]);
});
