// Escapes the values of one chat message, and cuts the longest ones until it is within all limits of its chat.
import { type Field, isRequired, type Limit, limitOf, maxEntriesOf, TOTALS, type Unit } from './chat-limits.ts';
import { asOneLine, escapeAfter, isBlank, startOf, syntaxOf } from './chat-text.ts';
import { piecesOf, type Placeholder } from './placeholders.ts';
import type { ChatFormat } from '../push-target.ts';

/** For each value, if the author's own text is over the limit. A chat can still take that, because not all count markup. */
const FALLBACK_SIZE = 40;
const ELLIPSIS = '…';
const NOTHING = '–';

/** One use of a placeholder. */
export type Slot = { readonly at: Placeholder; readonly escape: (value: string) => string };
/** `own` is the text without its placeholders. */
type Text = Field & { readonly own: string; readonly slots: readonly Slot[] };
/** Slots that share a limit, and how much of it the author's own text takes. */
type Group = Limit & { readonly of: string; readonly ownSize: number; readonly slots: readonly Slot[] };
/** `line` is what is left of the value, and `written` is sent. */
type Filled = { readonly escape: Slot['escape']; line: string; written: string };

/** All texts and lists of the body are added once, before the first `fill`. */
export class ChatMessage {
  readonly #chat: ChatFormat;
  readonly #body: unknown;
  readonly #fields: object;
  readonly #url: URL | null;
  readonly #texts: Text[] = [];
  readonly #longLists: string[] = [];
  #groups: readonly Group[] | undefined;

  constructor(chat: ChatFormat, body: unknown, url: URL | null) {
    this.#chat = chat;
    this.#body = body;
    this.#fields = typeof body === 'string' ? Object.fromEntries(new URLSearchParams(body)) : (body as object);
    this.#url = url;
  }

  addText(text: string, field: Field): readonly Slot[] {
    const syntax = syntaxOf(this.#chat, field.path, this.#fields, this.#url);
    const pieces = piecesOf(text);
    const written = pieces.map((piece) => (typeof piece === 'string' ? piece : 'x'));
    const slots = pieces.flatMap((at, i) =>
      typeof at === 'string' ? [] : { at, escape: escapeAfter(written.slice(0, i).join(''), field.path, syntax) },
    );
    this.#texts.push({ ...field, own: pieces.filter((piece) => typeof piece === 'string').join(''), slots });
    return slots;
  }

  addList({ length }: readonly unknown[], path: string): void {
    const max = maxEntriesOf(this.#chat, path);
    if (length > max)
      this.#longLists.push(`${path} has ${length} entries, but ${this.#chat} takes ${max}; remove some`);
  }

  /** What no cutting of values can fix. */
  get warnings(): string[] {
    const longTexts = this.#allGroups()
      .filter(({ ownSize, max }) => ownSize > max)
      .map(
        ({ of, ownSize, max, unit }) =>
          `your own text in ${of} has ${ownSize} ${unit.name}, and ${this.#chat} may reject more than ${max}; shorten it`,
      );
    return [...this.#longLists, ...longTexts].map((warning) => `push.body: ${warning}`);
  }

  /** Returns what is written for each slot. */
  fill(valueOf: (at: Placeholder) => string): (slot: Slot) => string {
    const filled = new Map<Slot, Filled>();
    for (const text of this.#texts) {
      const lines = text.slots.map(({ at }) => asOneLine(valueOf(at)));
      if (lines.every(isBlank) && isOnlyMarkup(text.own) && isRequired(this.#chat, text, this.#fields))
        lines[0] = NOTHING;
      for (const [i, slot] of text.slots.entries()) {
        const line = lines[i] ?? '';
        filled.set(slot, { escape: slot.escape, line, written: slot.escape(line) });
      }
    }
    for (const group of this.#allGroups())
      shorten(
        group.slots.flatMap((slot) => filled.get(slot) ?? []),
        group,
      );
    return (slot) => filled.get(slot)?.written ?? '';
  }

  #allGroups(): readonly Group[] {
    return (this.#groups ??= [
      ...this.#texts.map((text) => groupOf([text], text.path || 'the body', limitOf(this.#chat, text))),
      ...(TOTALS[this.#chat] ?? []).map(({ of, covers, ...limit }) =>
        covers === undefined
          ? { ...groupOf(this.#texts, of, limit), ownSize: Buffer.byteLength(JSON.stringify(this.#body)) }
          : groupOf(this.#texts.filter(covers), of, limit),
      ),
    ]);
  }
}

const isOnlyMarkup = (text: string): boolean => isBlank(text.replaceAll(/<\/?[a-z-]+>|[*_~`|]/g, ''));

const groupOf = (texts: readonly Text[], of: string, limit: Limit): Group => ({
  ...limit,
  of,
  ownSize: limit.unit.sizeOf(texts.map(({ own }) => own).join('')),
  slots: texts.flatMap(({ slots }) => slots),
});

/** Each value gets an equal share, and what a short one leaves goes to the longer ones. */
function shorten(values: readonly Filled[], { max, ownSize, unit }: Group): void {
  let left = ownSize > max ? FALLBACK_SIZE * values.length : max - ownSize;
  const shortestFirst = values
    .map((value) => ({ value, size: unit.sizeOf(value.written) }))
    .toSorted((a, b) => a.size - b.size);
  for (const [i, { value }] of shortestFirst.entries())
    left -= cut(value, Math.floor(left / (values.length - i)), unit);
}

/** Returns the size of what is left. */
function cut(value: Filled, max: number, { sizeOf }: Unit): number {
  for (let size = sizeOf(value.written); size > max; size = sizeOf(value.written)) {
    const hadText = value.line !== '';
    value.line = startOf(value.line, Math.floor((value.line.length * max) / size));
    value.written = hadText ? value.escape(value.line) + ELLIPSIS : '';
  }
  return sizeOf(value.written);
}
