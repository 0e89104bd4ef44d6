// A guard is a part of a condition that keeps the archiver from going on. It "fires" when it does that.

export type Guard = {
  /** The file, the function and the text of the guard. So it stays when lines move, and changes with the guard. */
  readonly name: string;
  readonly file: string;
  readonly line: number;
  /** Its offset in the text of the file. */
  readonly start: number;
  readonly end: number;
  /** It fires by being true, by being false, or by throwing. */
  readonly fires: boolean | 'throws';
};

export type Site = Pick<Guard, 'start' | 'end' | 'fires'> & { readonly inFunction: string };
