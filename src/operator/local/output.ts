// What a step tells the user and the shell. Any error ends it with its message and exit code 1.

/** The exit code if the service does not run. */
export const NOT_RUNNING = 3;

/** Ends the step with this exit code. It has no message if the reason is printed already. */
export class Exit extends Error {
  readonly exitCode: number;

  constructor(exitCode: number, message = '') {
    super(message);
    this.exitCode = exitCode;
  }
}

/** A wrong command line. */
export class Misuse extends Exit {
  constructor(message: string) {
    super(2, message);
  }
}

export const say = (line: string): void => console.log(line);
export const warn = (line: string): void => console.error(`Warning: ${line}`);

/** The shell reads them with value_in. */
export function sayFacts(facts: Readonly<Record<string, string | number>>): void {
  for (const [name, value] of Object.entries(facts)) say(`${name}=${value}`);
}

/** As a user would type it. */
export const quoted = (word: string): string =>
  /^[\w./:=,@+-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

export function needNumber(
  name: string,
  value: string,
  max: number,
  Refusal: new (text: string) => Error = Misuse,
): void {
  if (!/^[1-9]\d*$/.test(value) || Number(value) > max)
    throw new Refusal(`${name} must be a whole number from 1 to ${max}, not "${value}".`);
}
