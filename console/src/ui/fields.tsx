// The fields of forms, each with its label and a hint.
import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';

type Labelled = { readonly label: string; readonly hint?: ComponentChildren };
type Described = { readonly id: string; readonly 'aria-describedby': string | undefined };

export function Field({ label, hint, children }: Labelled & { children: (ids: Described) => ComponentChildren }) {
  const id = useId();
  return (
    <div class="labelled">
      <label for={id}>{label}</label>
      {children({ id, 'aria-describedby': hint ? `${id}-hint` : undefined })}
      {hint && (
        <p id={`${id}-hint`} class="hint">
          {hint}
        </p>
      )}
    </div>
  );
}

/** For names, field paths and addresses, which a phone must not correct. */
export const VERBATIM = { class: 'field', autocomplete: 'off', autocapitalize: 'none', spellcheck: false } as const;

type Valued<T> = { readonly value: T; readonly onChange: (value: T) => void };
type Plain = Readonly<Partial<Record<'placeholder' | 'list' | 'pattern' | 'title' | 'inputMode', string>>> & {
  readonly required?: boolean;
};

export const TextField = ({ label, hint, value, onChange, ...rest }: Labelled & Valued<string> & Plain) => (
  <Field label={label} hint={hint}>
    {(ids) => (
      <input
        type="text"
        {...VERBATIM}
        {...ids}
        {...rest}
        value={value}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
    )}
  </Field>
);

export type Options = readonly (readonly [value: string, text: string, hint?: string])[];

export const SelectField = ({
  options,
  value,
  onChange,
  ...rest
}: Labelled & Valued<string> & { options: Options }) => (
  <Field {...rest}>
    {(ids) => (
      <select class="field" {...ids} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        {options.map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
    )}
  </Field>
);

/** One of a few, each in a box of its own. */
export function Tiles({ label, options, value, onChange }: Labelled & Valued<string> & { options: Options }) {
  const name = useId();
  return (
    <fieldset>
      <legend>{label}</legend>
      <div class={options.some(([, , hint]) => hint) ? 'tiles wide' : 'tiles'}>
        {options.map(([option, text, hint]) => (
          <label key={option}>
            <input type="radio" name={name} checked={option === value} onChange={() => onChange(option)} />
            <span>
              {text}
              {hint && <span class="hint below">{hint}</span>}
            </span>
          </label>
        ))}
      </div>
    </fieldset>
  );
}

export const Checkbox = ({ label, value, onChange }: Labelled & Valued<boolean>) => (
  <label class="check">
    <input type="checkbox" checked={value} onChange={(event) => onChange(event.currentTarget.checked)} />
    {label}
  </label>
);
