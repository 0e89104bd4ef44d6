// Why a change of the configuration is not made.

/** `pointer` leads into the body of the request. */
export type Mistake = { readonly pointer: string; readonly detail: string };

/** The code is also that of the problem response. No text contains a secret. */
export class SetupRefusal extends Error {
  override readonly name = 'SetupRefusal';
  readonly code:
    | 'forbidden'
    | 'not-found'
    | 'validation-failed'
    | 'precondition-failed'
    | 'read-only-entry'
    | 'subscription-in-use'
    | 'setup-key-missing';
  readonly mistakes: readonly Mistake[];

  constructor(code: SetupRefusal['code'], message: string, mistakes: readonly Mistake[] = []) {
    super(message);
    this.code = code;
    this.mistakes = mistakes;
  }
}

export const invalid = (pointer: string, detail: string): SetupRefusal =>
  new SetupRefusal('validation-failed', pointer === '' ? detail : `${pointer.slice(1)}: ${detail}`, [
    { pointer, detail },
  ]);

const MAX_MISTAKES = 20;
const MAX_LINE_LENGTH = 1_000;
/** The fields of a file, and what the route of secrets calls them. */
const SECRET_FIELDS = /^\/(?:verify|push)\/(?:(secret)File|(url)File|(authorization)File|(header)Files)/;
const IN_URL_FILE = /put such a URL into a file, and name it in urlFile/;
const MEANT_FILE = /did you mean "(?:secretFile|authorizationFile|headerFiles)"\?/;

/** From the lines of a `FileError`, which begin with `start`, like `sources.shop`. */
export function refusalFrom(lines: string, start: string, isAboutSecrets: boolean): SetupRefusal {
  const shown = lines
    .split('\n')
    .slice(0, MAX_MISTAKES)
    .map((line) => line.replace(IN_URL_FILE, 'leave url out, and set such a URL among the secrets'))
    .map((line) => line.replace(MEANT_FILE, 'secrets are set apart, with PUT …/secrets'))
    .map((line) => line.slice(0, MAX_LINE_LENGTH).toWellFormed());
  const mistakes = shown.map((line): Mistake => {
    const [, path = '', detail = line] = line.startsWith(start)
      ? (/^(.*?): (.*)$/.exec(line.slice(start.length)) ?? [])
      : [];
    const pointer = path.replaceAll('~', '~0').replaceAll('/', '~1').replaceAll('.', '/');
    if (!isAboutSecrets) return { pointer, detail };
    const renamed = pointer.replace(SECRET_FIELDS, '/$1$2$3$4').replace(/^\/(secret|header)\b/, '/$1s');
    return { pointer: renamed === pointer ? '' : renamed, detail: detail.replace(/^it (.*?)(, one per line)?$/, '$1') };
  });
  const texts = isAboutSecrets
    ? mistakes.map(({ pointer, detail }) => `${pointer.slice(1) || 'secrets'}: ${detail}`)
    : shown;
  return new SetupRefusal('validation-failed', texts.join('\n'), mistakes);
}
