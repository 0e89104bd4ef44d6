// Stops an import whose JSON can be one item, or have the items inside it. These rules only refuse, and never choose.
import { UsageError } from './command.ts';
import { type Outline, outlinesOf } from './json-outline.ts';

/** Fields beside a list that say something about the list. */
const ABOUT_LIST =
  /^(@|_(?!embedded)|odata|schema$|done$|timed_out$|max_score$|object$|kind$|etag$|url$|href$|links?$|meta(data)?$|pag(e|ing|ination|es|e_?info|e_?size)$|per_?page$|limit$|offset$|(total|count|size)|has_?more$|next|prev|first$|last$|cursor|self$|status$|success$|ok$|error|message|version$|time(stamp)?$|took$|request)/i;
/** Of those, the ones that are never the records, whatever is in them. "messages" or "countries" can be. */
const NEVER_RECORDS = /^(@|_(?!embedded)|schema$|links?$|meta(data)?$|errors?$|pag(ing|ination|e_?info)$)/i;
const OWN_ID = /^(id|uuid|guid|key|number)$|(_id|_number|_no)$|[a-z](Id|ID|Number|No)$/;
/** An object with an id and fewer records inside is one thing, such as an order with its lines. */
const MANY_RECORDS = 20;

export const isPosition = (name: string): boolean => /^-?\d+$/.test(name);
const isLikeId = ({ name }: Outline): boolean => /\d|.@/.test(name);
const isNested = ({ kind }: Outline): boolean => kind === 'object' || kind === 'list';
const objectsIn = ({ parts }: Outline): Outline[] => parts.filter(({ kind }) => kind === 'object');
const isListOfRecords = (list: Outline): boolean => list.kind === 'list' && objectsIn(list).length > 0;
const ownFieldsOf = ({ parts }: Outline): Outline[] =>
  parts.filter((part) => part.kind === 'value' && !ABOUT_LIST.test(part.name));
const hasOwnId = (object: Outline): boolean => ownFieldsOf(object).some(({ name }) => OWN_ID.test(name));
const isMost = <T>(all: readonly T[], isOne: (one: T) => boolean): boolean => all.filter(isOne).length * 2 > all.length;

/** Whether there are several, and most of them have the fields of the first one. */
function areAlike([first, ...others]: readonly Outline[]): boolean {
  const names = new Set(first?.parts.map(({ name }) => name));
  const isAlike = ({ parts }: Outline): boolean =>
    parts.length > 0 && parts.filter(({ name }) => names.has(name)).length * 2 >= Math.min(names.size, parts.length);
  return names.size > 0 && others.length > 0 && others.filter(isAlike).length * 2 >= others.length;
}

/** Whether objects are under numbers, as PHP writes a list from which something was removed. */
export const hasNumberedRecords = (object: Outline): boolean =>
  object.kind === 'object' && isMost(object.parts, (part) => isPosition(part.name) && isNested(part));

/** Whether the values of its fields can be records. Without other documents to compare it with, less is needed for that. */
function hasRecords(object: Outline, isAlone: boolean): boolean {
  if (hasNumberedRecords(object)) return true;
  if (object.kind !== 'object' || !isAlone) return false;
  const { parts } = object;
  if (parts.length > 1 && parts.every(({ name }) => isPosition(name))) return true;
  const records = objectsIn(object).filter(({ name }) => !NEVER_RECORDS.test(name));
  const areNamedByIds = records.length > 0 && records.every(isLikeId);
  if (ownFieldsOf(object).length === 0) return areNamedByIds || areAlike(records);
  return areAlike(records) && (records.length >= MANY_RECORDS || (areNamedByIds && !hasOwnId(object)));
}

/** Whether it is a table by columns, as pandas writes it by default: `{"name": {"0": "Ann"}, "age": {"0": 7}}`. */
export function hasColumns({ kind, parts: columns }: Outline): boolean {
  const row = columns[0]?.parts[0]?.name ?? '';
  const rows = columns[0]?.parts ?? [];
  const hasIds = columns.length > 1 && rows.length > 1 && rows.every(isLikeId) && !columns.some(isLikeId);
  return (
    kind === 'object' &&
    (hasIds || /^-?\d[\d:.TZ -]*$/.test(row)) &&
    !columns.every(({ name }) => isPosition(name)) &&
    columns.every(({ parts, isCut }) => isCut || parts[0]?.name === row) &&
    columns.some(({ parts }) => parts.some((cell) => !isNested(cell)))
  );
}

/** Whether it is a table of lists without names: one for each column, or one for each row beside "columns". */
function hasBareLists({ kind, parts }: Outline): boolean {
  if (kind !== 'object' || parts.length < 2 || parts.some((part) => part.kind !== 'list' || isListOfRecords(part)))
    return false;
  const lengths = new Set(parts.filter(({ isCut }) => !isCut).map((list) => list.parts.length));
  return parts.some(({ name }) => name === 'columns') || (lengths.size === 1 && !lengths.has(0));
}

export const COLUMNS =
  'The file has a table by columns instead of an object for each row. In pandas, write it with orient="records".';

/** A list, or an object whose values are records. */
type Collection = { readonly pointer: string; readonly outline: Outline };

const stepFor = (name: string): string => `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;

/** The collections in a document, and whether it has fields of its own beside them. */
function collectionsIn(object: Outline, isAlone: boolean, pointer = ''): { found: Collection[]; hasFields: boolean } {
  if (hasRecords(object, isAlone)) return { found: [{ pointer, outline: object }], hasFields: false };
  const result = { found: [] as Collection[], hasFields: ownFieldsOf(object).length > 0 };
  for (const part of object.parts) {
    const isAbout = ABOUT_LIST.test(part.name);
    if (!isNested(part) || NEVER_RECORDS.test(part.name)) continue;
    if (isAbout && !isListOfRecords(part) && !hasRecords(part, isAlone)) continue;
    const inner = `${pointer}${stepFor(part.name)}`;
    const { found, hasFields } =
      part.kind === 'list'
        ? { found: [{ pointer: inner, outline: part }], hasFields: false }
        : collectionsIn(part, isAlone, inner);
    result.found = result.found.concat(found);
    result.hasFields ||= hasFields;
  }
  return result;
}

const recordCountOf = ({ outline }: Collection): number => (outline.isCut ? Infinity : objectsIn(outline).length);

/** The collections that may be the items of the only document of a file. */
function likelyInOnly(document: Outline): Collection[] {
  const { found, hasFields } = collectionsIn(document, true);
  if (!hasFields) return found;
  const isOneThing = [document, ...objectsIn(document)].some(hasOwnId);
  return found.filter((one) => recordCountOf(one) >= (isOneThing ? MANY_RECORDS : 2));
}

/** The collection that several documents only wrap. An error in place of a page does not count. */
function likelyInAll(documents: readonly Outline[]): Collection[] {
  const numbered = documents.find(hasNumberedRecords) ?? documents.find(isListOfRecords);
  if (numbered !== undefined) return [{ pointer: '', outline: numbered }];
  const [first] = documents;
  const fields = documents.flatMap(({ parts }) => parts);
  // The names of fields come again in each document, and those of records do not.
  const areAllNew = new Set(fields.map(({ name }) => name)).size === fields.length;
  if (first !== undefined && areAllNew && fields.every(({ kind }) => kind === 'object') && areAlike(fields))
    return [{ pointer: '', outline: first }];
  const pages = documents
    .filter(({ kind }) => kind === 'object')
    .map((document) => collectionsIn(document, false))
    .filter(({ found, hasFields }) => hasFields || found.length > 0);
  // Several objects with a list of numbers or texts each are rather items.
  const all = pages.flatMap(({ found }) => found);
  const wrapped =
    all.find(({ outline }) => outline.kind === 'object') ?? all.find(({ outline }) => isListOfRecords(outline));
  const wrapsIt = ({ found, hasFields }: (typeof pages)[number]): boolean =>
    !hasFields && found.some(({ pointer }) => pointer === wrapped?.pointer);
  return wrapped !== undefined && pages.every(wrapsIt) ? [wrapped] : [];
}

/** As a shell needs it. */
export const optionFor = (path: string): string =>
  /^[\w/~:.-]+$/.test(path) ? `--items ${path}` : `--items '${path.replaceAll("'", String.raw`'\''`)}'`;

/** A broken line does not contain the lines below it. The last one can be cut by the end of the sample. */
function outlinesByLine(sample: string): Outline[] {
  const lines = sample.split('\n');
  return lines.flatMap((line, at) => outlinesOf(line).filter(({ isCut }) => !isCut || at === lines.length - 1));
}

/** Throws a `UsageError` that names both readings if the values that would be the items seem to contain them. */
export function refuseTwoReadings(sample: string, layout: 'lines' | 'array' | 'values'): void {
  const isArray = layout === 'array';
  const documents = (layout === 'lines' ? outlinesByLine(sample) : outlinesOf(sample)).filter(isNested);
  const values = isArray ? documents.flatMap(({ parts }) => parts).filter(isNested) : documents;
  const [first] = values;
  if (first === undefined) return;
  const isAlone = !isArray && values.length === 1;
  const otherReading = isAlone
    ? '--items "" imports the whole object as one item'
    : '--items "" imports each of them as one item';
  if ((!isArray && values.every(hasColumns)) || (isAlone && hasBareLists(first)))
    throw new UsageError(`${COLUMNS} Otherwise ${otherReading}.`);
  const found = isAlone ? likelyInOnly(first) : likelyInAll(values);
  // GeoJSON
  if (/^\s*\{\s*"type"\s*:\s*"FeatureCollection"/.test(sample))
    found.unshift({ pointer: '/features', outline: { ...first, kind: 'list' } });
  const likeliest = found.find(({ outline }) => objectsIn(outline).length > 0) ?? found[0];
  if (likeliest === undefined) return;
  const { pointer, outline } = likeliest;
  const isList = outline.kind === 'list';
  // A star fits a list too, and PHP writes some pages as one.
  const path = `${isArray ? '/*' : ''}${pointer}${isList && pointer !== '' && !isArray ? '' : '/*'}`;
  const others = [...new Set(found.map((one) => one.pointer))].filter((other) => other !== pointer);
  const isGrouped = isAlone && others.length > 0 && first.parts.every(({ kind }) => kind === 'list');
  throw new UsageError(
    [
      isList
        ? `The file has ${isAlone ? 'a list within an object' : 'lists within its values'}. ${optionFor(path)} imports the elements,`
        : `The file has records as the members of ${isAlone ? 'an object' : 'objects'}. ${optionFor(path)} imports each member,`,
      `and ${otherReading}.`,
      isList ? '' : 'The name of a member is not saved, unless you add --dedup-key @name.',
      others.length === 0
        ? ''
        : `The first leaves out ${others.slice(0, 5).join(', ')}${others.length > 5 ? ' and more' : ''}.`,
      isGrouped ? `${optionFor('/*/*')} imports the elements of all lists.` : '',
    ]
      .filter(Boolean)
      .join(' '),
  );
}

/** Whether it is one record, so that a star for its fields must be a mistake. */
export const isOneRecord = (object: Outline): boolean =>
  ownFieldsOf(object).filter(({ name }) => !isPosition(name)).length >=
  Math.max(1, object.parts.filter(isNested).length);
