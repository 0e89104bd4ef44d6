// Recognises what programs send in place of their data, mostly when its conversion to JSON has failed.
import type { Content } from './content.ts';

/** Longer ones are not examined, so that a save need not decode its content. */
const MAX_BYTES = 256;

/** The text of an object in .NET and PowerShell, JavaScript, Python and Java. */
const TYPE_NAME =
  /^(?:System\.(?:Collections\.|Object\b|Management\.)\S*|\[object \w+\](?:,\[object \w+\])*|<[\w.]+ object at 0x\w+>|[\w.$]+\.[A-Z][\w$]*@[\da-f]{6,8})$/;
/** No value, or a variable that nobody has replaced. */
const EMPTY_TEXT = /^(?:|null|nil|none|undefined|nan|n\/a|false|array|[$%]\{?\w+[}%]?|\{\{.*\}\})$/i;
/** Any names of fields. It stops at the first other value, because it examines every duplicate. */
const ONLY_EMPTY_VALUES = /^(?:"[^"]*"\s*:|[\s{}[\],"0.]|null|false)*$/;

const isShort = (content: Content): boolean => (content.bytes ?? content.text).length <= MAX_BYTES;

export const isTypeName = (content: Content): boolean =>
  content.kind === 'string' && isShort(content) && TYPE_NAME.test(content.text);

/** Such as `false`, `"undefined"` and `{"id":0,"name":null}`. */
export const isEmptyValue = (content: Content): boolean =>
  isShort(content) &&
  ((content.kind === 'string' && EMPTY_TEXT.test(content.text)) || ONLY_EMPTY_VALUES.test(content.text));
