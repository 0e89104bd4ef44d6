// Why files cannot be used.

/** `refused`: the files are readable, but using them with this Redis or this version could lose items. */
export type ArchiveErrorCode = 'missing' | 'damaged' | 'unavailable' | 'refused';

export class ArchiveError extends Error {
  override readonly name = 'ArchiveError';
  readonly code: ArchiveErrorCode;
  /** The name of the file, if one is missing or damaged. */
  readonly file: string | undefined;

  constructor(code: ArchiveErrorCode, message: string, options?: ErrorOptions & { readonly file?: string }) {
    super(message, options);
    this.code = code;
    this.file = options?.file;
  }
}

/** One file cannot be read until somebody restores it from a cold storage class. The others can. */
export class ColdFile extends ArchiveError {
  constructor(name: string, cause: unknown) {
    super(
      'unavailable',
      `${name} in the archive is in a storage class that cannot be read at once (InvalidObjectState)`,
      { cause },
    );
  }
}

export const missing = (name: string): ArchiveError =>
  new ArchiveError('missing', `${name} is missing in the archive`, { file: name });

export const isMissing = (error: unknown): boolean => error instanceof ArchiveError && error.code === 'missing';

/** Whether a file is missing or damaged, so that reading it again will not help. */
export const isLost = (error: unknown): boolean =>
  isMissing(error) || (error instanceof ArchiveError && error.code === 'damaged');

/** Null if the file is missing or damaged. */
export async function unlessLost<T>(read: Promise<T>): Promise<T | null> {
  try {
    return await read;
  } catch (error) {
    if (isLost(error)) return null;
    throw error;
  }
}

/** The message of an error with that of its cause, for operators. */
export const explain = ({ message, cause }: Error): string =>
  cause instanceof Error ? `${message}: ${cause.message || cause.name}` : message;
