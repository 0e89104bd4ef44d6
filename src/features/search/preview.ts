// One line that tells an event from the others: the fields that people look for, or else the first ones.
import type { JsonValue } from '../../model/body/json-value.ts';
import type { NewItem } from '../../model/content.ts';

/** The preview has the first field of each kind. */
const TELLING = [
  /^(?:order|invoice|ticket|booking)[_-]?(?:number|no|id|ref)?$|^(?:number|reference|merchantReference)$/i,
  /e[_-]?mail(?:[_-]?address)?$|^recipient$/i,
  /^(?:title|subject|summary|text|message)$/i,
  /^(?:amount|amount_total|total|total_price|totalAmount)$/i,
  /^(?:financial_|payment_)?(?:status|state)$/i,
];
const MIN_FIELDS = 3;
const MAX_LEVELS = 4;
const MAX_LOOKED_AT = 400;
/** Listing the fields of a larger part would keep saves waiting. */
const MAX_PART_BYTES = 131_072;
const MAX_VALUE_LENGTH = 60;
const MAX_LENGTH = 160;

type Field = { readonly name: string; readonly value: JsonValue; readonly isInList: boolean };

/** `tree` is that of the content, if it has one. `type` is shown elsewhere. */
export function previewOf(text: string, tree: JsonValue | null, type: string | null): string {
  const scalars = tree === null ? [] : scalarsIn(tree);
  const isShown = ({ value }: Field): boolean => value.scalar !== '' && value.scalar !== type;
  // The title or amount in a list is that of one line, not of the event.
  const own = tree?.isList === true ? scalars : scalars.filter(({ isInList }) => !isInList);
  const telling = TELLING.flatMap((kind) => own.find((field) => kind.test(field.name) && isShown(field)) ?? []);
  const shown = new Set(telling);
  for (const field of scalars) if (shown.size < MIN_FIELDS && isShown(field)) shown.add(field);
  const parts = [...shown].map(({ name, value }) => `${name}: ${shortened(textOf(value), MAX_VALUE_LENGTH)}`);
  return shortened(parts.length === 0 ? text : parts.join(' · '), MAX_LENGTH);
}

/** The size is that of the body as it came. As a text, it is larger. */
export function binaryPreviewOf({ content, original }: NewItem): string {
  const size = original?.body?.length ?? Buffer.byteLength(content.text);
  const type = original?.headers['content-type'];
  return shortened(
    `Binary data · ${size.toLocaleString('en')} bytes${type === undefined ? '' : ` · ${type}`}`,
    MAX_LENGTH,
  );
}

/** A number as it was written. */
const textOf = (value: JsonValue): string => (value.isString ? (value.scalar ?? '') : value.text.trim());

/** The outer ones first. Of a list, only the first element counts. */
function scalarsIn(outermost: JsonValue): Field[] {
  const scalars: Field[] = [];
  let containers: Field[] = [{ name: '', value: outermost, isInList: false }];
  for (let level = 0; level < MAX_LEVELS && scalars.length < MAX_LOOKED_AT; level++) {
    const fields = containers.flatMap(fieldsOf).slice(0, MAX_LOOKED_AT);
    scalars.push(...fields.filter(({ value }) => !value.isContainer && !value.isNull));
    containers = fields.filter(({ value }) => value.isContainer && value.bytes.length <= MAX_PART_BYTES);
  }
  return scalars;
}

function fieldsOf({ value: container, isInList }: Field): Field[] {
  const [object] = container.isList ? container.firstElements(1) : [container];
  const fields = object?.firstFields(MAX_LOOKED_AT) ?? [];
  return fields.map(([name, value]) => ({ name, value, isInList: isInList || container.isList }));
}

function shortened(text: string, length: number): string {
  const line = text
    .slice(0, 8 * length)
    .replaceAll(/\s+/g, ' ')
    .trim();
  return (line.length > length ? `${line.slice(0, length - 1)}…` : line).toWellFormed();
}
