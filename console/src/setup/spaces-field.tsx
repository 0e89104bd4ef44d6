// The spaces whose events a subscription takes.
import { useState } from 'preact/hooks';
import type { EntryDefinition } from '../../../client/index.ts';
import { useSession } from '../session.ts';
import { Checkbox, type Options, SelectField } from '../ui/fields.tsx';
import type { DraftProps } from './draft-fields.tsx';
import { withValue } from './draft.ts';
import { LABELS } from './labels.ts';

/** Whether a subscription takes the events of a space. Undefined is the default space. */
export function takesSpace({ space, spaces }: EntryDefinition, other: unknown): boolean {
  if (spaces === undefined) return other === space;
  return Array.isArray(spaces) ? spaces.includes(other) : spaces === 'all';
}

const CHOICES: Options = [
  ['', 'Only the default space'],
  ['all', 'All spaces, also future ones'],
  ['some', 'The spaces that I choose'],
];

/** A subscription that exists cannot change between one space and many. */
export function SpacesField({ entry, onChange, isNew }: DraftProps & { readonly isNew: boolean }) {
  const known = useSession().access.spaces ?? [];
  const { space, spaces } = entry;
  const chosen = Array.isArray(spaces) ? spaces.map(String) : null;
  const [first] = useState(chosen ?? []);
  if (spaces === undefined && (!isNew || space !== undefined || known.length === 0)) return null;
  const set = (value: unknown): void => onChange(withValue(entry, 'spaces', value));
  return (
    <div class="stack tight">
      <SelectField
        label={LABELS.spaces}
        options={isNew ? CHOICES : CHOICES.slice(1)}
        value={chosen !== null ? 'some' : spaces === undefined ? '' : 'all'}
        onChange={(to) => set(to === 'some' ? first : to)}
      />
      {chosen !== null && (
        <div class="checks" role="group" aria-label="Chosen spaces">
          {[...new Set([...known, ...first])].map((name) => (
            <Checkbox
              key={name}
              label={name}
              value={chosen.includes(name)}
              onChange={(is) => set(is ? [...chosen, name] : chosen.filter((one) => one !== name))}
            />
          ))}
        </div>
      )}
      {spaces !== undefined && (
        <p class="hint">Each event names its space. A worker needs an API key that names this subscription.</p>
      )}
    </div>
  );
}
