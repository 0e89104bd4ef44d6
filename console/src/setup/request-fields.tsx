// The method, headers and OAuth 2 client of a push, and the defaults of its placeholders.
import { useState } from 'preact/hooks';
import { Checkbox, Field, type Options, SelectField, TextField, VERBATIM } from '../ui/fields.tsx';
import { Help } from '../ui/help.tsx';
import { defaultsOf, fieldsOfPush, pairsIn, pairsText, withDefaults, withUsedDefaults } from './body-draft.ts';
import { type DraftProps, EntryField } from './draft-fields.tsx';
import { textOf, valueAt, withValue } from './draft.ts';
import { LABELS, type Path } from './labels.ts';
import { withPart } from './modes.ts';
import { withProtocol } from './push-address.ts';

const METHODS: Options = ['POST', 'PUT', 'PATCH', 'DELETE', 'GET'].map((method) => [method, method]);
const CREDENTIALS_IN: Options = [
  ['header', 'As Basic authentication'],
  ['body', 'In the form'],
];

export function RequestFields(draft: DraftProps) {
  const { entry, onChange } = draft;
  const [isOpen] = useState(() => ['method', 'headers', 'oauth2'].some((name) => valueAt(entry, `push.${name}`)));
  const isOriginal = valueAt(entry, 'push.as') === 'original';
  const hasOAuth = valueAt(entry, 'push.oauth2') !== undefined;
  return (
    <details open={isOpen}>
      <summary>Method, headers and OAuth 2</summary>
      <div class="stack tight">
        <SelectField
          label={LABELS['push.method']}
          hint="GET and DELETE do not send the event, so name it in the URL with a placeholder."
          options={isOriginal ? [['', 'That of the sender'], ...METHODS] : METHODS}
          value={textOf(valueAt(entry, 'push.method')) || (isOriginal ? '' : 'POST')}
          onChange={(method) => onChange(withValue(entry, 'push.method', method))}
        />
        <Pairs
          {...draft}
          path="push.headers"
          hint="One on each line, such as Title: Order {body:/order}. They are not stored as a secret."
        />
        <Checkbox
          label={LABELS['push.oauth2']}
          value={hasOAuth}
          onChange={(is) => onChange(withPart(entry, 'push.oauth2', is))}
        />
        {hasOAuth && <OAuthFields {...draft} />}
      </div>
    </details>
  );
}

const OAuthFields = ({ entry, onChange }: DraftProps) => (
  <>
    <div class="halves">
      <EntryField {...{ entry, onChange }} path="push.oauth2.url" read={withProtocol} inputMode="url" required />
      <EntryField {...{ entry, onChange }} path="push.oauth2.clientId" required />
      <EntryField {...{ entry, onChange }} path="push.oauth2.scope" placeholder="none" />
      <SelectField
        label={LABELS['push.oauth2.credentialsIn']}
        options={CREDENTIALS_IN}
        value={textOf(valueAt(entry, 'push.oauth2.credentialsIn')) || 'header'}
        onChange={(to) => onChange(withValue(entry, 'push.oauth2.credentialsIn', to))}
      />
    </div>
    <Pairs
      {...{ entry, onChange }}
      path="push.oauth2.parameters"
      hint="One on each line, such as audience: https://erp.example"
    />
    <p class="hint">
      After you save, enter the client secret on the page of the subscription. <Help section="docs/push.md#oauth-2" />
    </p>
  </>
);

function Pairs({ entry, onChange, path, hint }: DraftProps & { readonly path: Path; readonly hint: string }) {
  const [text, setText] = useState(() => pairsText(valueAt(entry, path)));
  function type(field: HTMLTextAreaElement): void {
    setText(field.value);
    try {
      onChange(withValue(entry, path, pairsIn(field.value)));
      field.setCustomValidity('');
    } catch (error) {
      field.setCustomValidity((error as SyntaxError).message);
    }
  }
  return (
    <Field label={LABELS[path]} hint={hint}>
      {(ids) => (
        <textarea {...VERBATIM} {...ids} rows={2} value={text} onInput={(event) => type(event.currentTarget)} />
      )}
    </Field>
  );
}

export function DefaultFields({ entry, onChange }: DraftProps) {
  const defaults = defaultsOf(entry);
  // Also those of a secret URL, whose placeholders are not known here.
  const names = [...new Set([...fieldsOfPush(entry), ...Object.keys(defaultsOf(withUsedDefaults(entry)))])];
  return names.length === 0 ? null : (
    <div class="halves">
      {names.map((name) => (
        <TextField
          key={name}
          label={`Default for {${name}}`}
          placeholder={defaults[name] === '' ? 'An empty text' : 'None: the event is parked'}
          value={textOf(defaults[name])}
          onChange={(value) => onChange(withDefaults(entry, { ...defaults, [name]: value || undefined }))}
        />
      ))}
    </div>
  );
}
