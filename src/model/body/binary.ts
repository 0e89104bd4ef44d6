// Tells binary data from text. Its bytes are stored as a text too, with a character for each.

/** Without tabs, line ends and escapes, and the separators of EDI, HL7 and FIX. */
const isControl = (code: number): boolean => code === 0 || (code >= 2 && code <= 8) || (code >= 14 && code <= 26);

/** Some formats, such as PDF, begin with text. */
const EXAMINED_LENGTH = 16_384;
const MIN_CONTROLS = 4;
/** Enough in a short one. */
const MIN_SHARE = 0.1;

export function isBinary(text: string): boolean {
  const length = Math.min(text.length, EXAMINED_LENGTH);
  let controls = 0;
  for (let at = 0; at < length; at++) if (isControl(text.charCodeAt(at))) controls++;
  return controls > 0 && controls >= Math.min(MIN_CONTROLS, MIN_SHARE * length);
}
