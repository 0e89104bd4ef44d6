// The fields for a push with a body of its own.
import { useRef, useState } from 'preact/hooks';
import { Field, type Options, SelectField, VERBATIM } from '../ui/fields.tsx';
import { Help } from '../ui/help.tsx';
import { bodyIn, bodyText, starterFor } from './body-draft.ts';
import { CHAT_FORMATS } from './chat-address.ts';
import { type DraftProps, EntryField } from './draft-fields.tsx';
import { valueAt, withValue } from './draft.ts';
import { LABELS } from './labels.ts';
import { formatOf, withReader } from './modes.ts';

const READERS: Options = [['item', 'An API that is no chat'], ...CHAT_FORMATS];
const OWN_VALUES = ['id', 'source', 'createdAt', 'link', 'body'];

/** `fieldPaths` are the fields of the newest event. */
export function BodyFields({ fieldPaths, ...draft }: DraftProps & { readonly fieldPaths: readonly string[] }) {
  const { entry, onChange } = draft;
  const as = formatOf(entry);
  const body = valueAt(entry, 'push.body');
  const area = useRef<HTMLTextAreaElement>(null);
  const [text, setText] = useState(() => bodyText(body));
  function type(typed: string, base = entry): void {
    setText(typed);
    try {
      onChange(typed === '' ? base : withValue(base, 'push.body', bodyIn(typed)));
      area.current?.setCustomValidity('');
    } catch (error) {
      onChange(base);
      area.current?.setCustomValidity((error as SyntaxError).message);
    }
  }
  function chooseReader(to: string): void {
    const starter = (one: string): string => bodyText(starterFor(one, entry['space'] === '_service'));
    type(text === starter(as) ? starter(to) : text, withReader(entry, to));
  }
  function insert(name: string): void {
    const field = area.current!;
    field.setRangeText(`{${name}}`, field.selectionStart, field.selectionEnd, 'end');
    type(field.value);
    field.focus();
  }
  const names = [
    ...fieldPaths.map((fieldPath) => fieldPath.replace(/^\//, 'body:/')),
    ...OWN_VALUES,
    ...('spaces' in draft.entry ? ['space'] : []),
  ];
  return (
    <div class="stack tight">
      <SelectField
        label="The endpoint is"
        hint="In a chat, the values of an event cannot mention anybody or add markup."
        options={READERS}
        value={as}
        onChange={chooseReader}
      />
      <Field
        label={LABELS['push.body']}
        hint={
          <>
            JSON or a text. A placeholder such as <code>{'{body:/order/id}'}</code> is replaced by that value of the
            event. <code>{'{body:/amount|cents}'}</code> and <code>{'{body:/created|time:Europe/Berlin}'}</code> write
            an amount and a time. <Help section="docs/templates.md#placeholders" />
          </>
        }
      >
        {(ids) => (
          <textarea
            {...VERBATIM}
            {...ids}
            ref={area}
            rows={7}
            required
            value={text}
            onInput={(event) => type(event.currentTarget.value)}
          />
        )}
      </Field>
      <details>
        <summary>Insert a placeholder</summary>
        <div class="row placeholders">
          {names.map((name) => (
            <button key={name} type="button" class="button" onClick={() => insert(name)}>
              <code>{`{${name}}`}</code>
            </button>
          ))}
        </div>
      </details>
      {as === 'item' && <EntryField {...draft} path="push.type" placeholder="As the body suggests" />}
    </div>
  );
}
