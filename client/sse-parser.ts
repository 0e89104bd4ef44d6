// Reads an event stream (WHATWG HTML, section 9.2), however its text is divided into chunks.

import { MAX_EVENT_LENGTH } from './limits.ts';

export type SseEvent = { readonly type: string; readonly data: string; readonly lastEventId: string };

export class SseParser {
  /** The beginning of a line. Not searched again: that would take quadratic time for a long line. */
  #rest = '';
  /** A line feed that follows belongs to the end of the last line. */
  #endedWithReturn = false;
  #isStart = true;
  #type = '';
  #data: string[] = [];
  #dataLength = 0;
  #id = '';
  #lastEventId = '';
  #retryMs: number | null = null;

  /** The id of the last complete event, where to resume. */
  get lastEventId(): string {
    return this.#lastEventId;
  }

  /** The reconnection time from the server, or null. */
  get retryMs(): number | null {
    return this.#retryMs;
  }

  /** The events that end in this text. Throws a `RangeError` for one that is too long. */
  push(text: string): SseEvent[] {
    const events: SseEvent[] = [];
    let start = this.#endedWithReturn && text.startsWith('\n') ? 1 : 0;
    for (const { 0: end, index } of text.matchAll(/\r\n|\n|\r/g)) {
      if (index < start) continue;
      this.#line(this.#rest + text.slice(start, index), events);
      this.#rest = '';
      start = index + end.length;
    }
    this.#rest += text.slice(start);
    if (text !== '') this.#endedWithReturn = text.endsWith('\r');
    if (this.#rest.length + this.#dataLength > MAX_EVENT_LENGTH) throw new RangeError('an event is too long');
    return events;
  }

  #line(raw: string, events: SseEvent[]): void {
    const line = this.#isStart ? raw.replace(/^\u{feff}/u, '') : raw;
    this.#isStart = false;
    if (line === '') {
      const event = this.#dispatch();
      if (event !== null) events.push(event);
      return;
    }
    const colon = line.indexOf(':');
    if (colon === 0) return;
    const name = colon === -1 ? line : line.slice(0, colon);
    const value = colon === -1 ? '' : line.slice(colon + 1).replace(/^ /, '');
    if (name === 'data') {
      this.#data.push(value);
      this.#dataLength += value.length;
    } else if (name === 'event') this.#type = value;
    else if (name === 'id' && !value.includes('\0')) this.#id = value;
    else if (name === 'retry' && /^\d{1,9}$/.test(value)) this.#retryMs = Number(value);
  }

  #dispatch(): SseEvent | null {
    this.#lastEventId = this.#id;
    const event =
      this.#data.length === 0
        ? null
        : { type: this.#type || 'message', data: this.#data.join('\n'), lastEventId: this.#lastEventId };
    this.#type = '';
    this.#data = [];
    this.#dataLength = 0;
    return event;
  }
}
