// Reads the searched text from a form, in steps. It can have megabytes.
import { NATIVE_STEP_LENGTH, textOf, type Work } from './work.ts';

const [PERCENT, PLUS, SPACE, CR, LF] = Buffer.from('%+ \r\n');
const HEX_VALUES = Int8Array.from({ length: 256 }, (_, code) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(code).toLowerCase()),
);

/** The first field with this name; empty if there is none. Browsers send line breaks as CR LF, which become LF. */
export function* fieldIn(form: Buffer, name: string): Work<string> {
  const start = yield* valueStartOf(form, name);
  const next = form.indexOf('&', start);
  const end = next === -1 ? form.length : next;
  const digitAt = (at: number): number => (at < end ? (HEX_VALUES[form[at] as number] as number) : -1);
  const bytes = Buffer.allocUnsafe(end - start);
  let length = 0;
  for (let at = start, steps = 1; at < end; at++, steps++) {
    if (steps % NATIVE_STEP_LENGTH === 0) yield;
    let byte = form[at] as number;
    if (byte === PLUS) byte = SPACE as number;
    else if (byte === PERCENT && digitAt(at + 1) >= 0 && digitAt(at + 2) >= 0)
      byte = 16 * digitAt(++at) + digitAt(++at);
    if (byte === LF && bytes[length - 1] === CR) length--;
    bytes[length++] = byte;
  }
  return yield* textOf(bytes.subarray(0, length));
}

/** The end of the form if it has no such field. */
function* valueStartOf(form: Buffer, name: string): Work<number> {
  const label = `&${name}=`;
  if (form.toString('latin1', 0, label.length - 1) === label.slice(1)) return label.length - 1;
  for (let at = 0; at < form.length; at += NATIVE_STEP_LENGTH) {
    const found = form.subarray(at, at + NATIVE_STEP_LENGTH + label.length).indexOf(label);
    if (found !== -1) return at + found + label.length;
    yield;
  }
  return form.length;
}
