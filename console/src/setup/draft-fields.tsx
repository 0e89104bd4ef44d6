// Inputs that change one field of an entry.
import { useState } from 'preact/hooks';
import type { EntryDefinition } from '../../../client/index.ts';
import { TextField } from '../ui/fields.tsx';
import { textOf, valueAt, withValue } from './draft.ts';
import { LABELS, type Path } from './labels.ts';

export type DraftProps = { readonly entry: EntryDefinition; readonly onChange: (entry: EntryDefinition) => void };

type Props = DraftProps &
  Omit<Parameters<typeof TextField>[0], 'label' | 'value' | 'onChange'> & {
    readonly path: Path;
    /** By default, the field is the text. */
    readonly read?: (text: string) => unknown;
  };

/** It keeps what was typed, because the field lacks a comma at the end. */
export function EntryField({ entry, onChange, path, read = (text) => text.trim(), ...rest }: Props) {
  const [text, setText] = useState(() => textOf(valueAt(entry, path)));
  function type(typed: string): void {
    setText(typed);
    onChange(withValue(entry, path, typed.trim() === '' ? undefined : read(typed)));
  }
  return <TextField {...rest} label={LABELS[path]} value={text} onChange={type} />;
}

type NameProps = { readonly value: string; readonly hint: string; readonly onChange: (name: string) => void };

export const NameField = (props: NameProps) => (
  <TextField
    label="Name"
    required
    pattern="[a-z0-9][a-z0-9._\-]{0,63}"
    title="Lower-case letters, digits and hyphens"
    {...props}
  />
);
