// One line that tells an event from the others: the members that people look for, or else the first ones.
import type { JsonValue } from '../../model/body/json-value.ts';
import type { NewItem } from '../../model/content.ts';

/** The preview has the first member of each kind. */
const TELLING = [
  /^(?:order|invoice|ticket|booking)[_-]?(?:number|no|id|ref)?$|^(?:number|reference|merchantReference)$/i,
  /e[_-]?mail(?:[_-]?address)?$|^recipient$/i,
  /^(?:title|subject|summary|text|message)$/i,
  /^(?:amount|amount_total|total|total_price|totalAmount)$/i,
  /^(?:financial_|payment_)?(?:status|state)$/i,
];
const MIN_MEMBERS = 3;
const MAX_LEVELS = 4;
const MAX_LOOKED_AT = 400;
/** Listing the members of a larger part would keep saves waiting. */
const MAX_PART_BYTES = 131_072;
const MAX_VALUE_LENGTH = 60;
const MAX_LENGTH = 160;

type Member = { readonly name: string; readonly value: JsonValue; readonly isInList: boolean };

/** `members` are those of the content, if it has any. `type` is shown elsewhere. */
export function previewOf(text: string, members: JsonValue | null, type: string | null): string {
  const scalars = members === null ? [] : scalarsIn(members);
  const isShown = ({ value }: Member): boolean => value.scalar !== '' && value.scalar !== type;
  // The title or amount in a list is that of one line, not of the event.
  const own = members?.isList === true ? scalars : scalars.filter(({ isInList }) => !isInList);
  const telling = TELLING.flatMap((kind) => own.find((member) => kind.test(member.name) && isShown(member)) ?? []);
  const shown = new Set(telling);
  for (const member of scalars) if (shown.size < MIN_MEMBERS && isShown(member)) shown.add(member);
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
function scalarsIn(outermost: JsonValue): Member[] {
  const scalars: Member[] = [];
  let containers: Member[] = [{ name: '', value: outermost, isInList: false }];
  for (let level = 0; level < MAX_LEVELS && scalars.length < MAX_LOOKED_AT; level++) {
    const members = containers.flatMap(membersOf).slice(0, MAX_LOOKED_AT);
    scalars.push(...members.filter(({ value }) => !value.isContainer && !value.isNull));
    containers = members.filter(({ value }) => value.isContainer && value.bytes.length <= MAX_PART_BYTES);
  }
  return scalars;
}

function membersOf({ value: container, isInList }: Member): Member[] {
  const [object] = container.isList ? container.firstElements(1) : [container];
  const members = object?.firstMembers(MAX_LOOKED_AT) ?? [];
  return members.map(([name, value]) => ({ name, value, isInList: isInList || container.isList }));
}

function shortened(text: string, length: number): string {
  const line = text
    .slice(0, 8 * length)
    .replaceAll(/\s+/g, ' ')
    .trim();
  return (line.length > length ? `${line.slice(0, length - 1)}…` : line).toWellFormed();
}
