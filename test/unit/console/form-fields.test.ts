// The console reads the fields of a form in its charset.
import { expect, test } from 'vitest';
import { fieldOf, typeOfForm } from '../../../console/src/event/form-fields.ts';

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

test('a form can name its charset in a field, and that of the type has priority', () => {
  const form = 'name=%C8&charset=windows-1251';
  const types = ['', '; charset=UTF-8', '; charset=iso-8859-2'];
  expect(types.map((type) => fieldOf('name=%C8', typeOfForm(form, type))[1])).toEqual(['И', 'И', 'Č']);
});
