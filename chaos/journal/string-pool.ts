// Stores each text once, although it is read from every node, the listing and the journal.

export class StringPool {
  readonly #texts = new Map<string, string>();

  /** The stored string with this text. */
  of(text: string): string {
    const known = this.#texts.get(text);
    if (known !== undefined) return known;
    this.#texts.set(text, text);
    return text;
  }
}
