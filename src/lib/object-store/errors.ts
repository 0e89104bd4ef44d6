// Why files cannot be used.

/** `refused`: the files are readable, but using them with this Redis or this version could lose items. */
export type FileErrorCode = 'missing' | 'damaged' | 'unavailable' | 'refused';

export class FileError extends Error {
  override readonly name = 'FileError';
  readonly code: FileErrorCode;
  /** The name of the file, if one is missing or damaged. */
  readonly file: string | undefined;

  constructor(code: FileErrorCode, message: string, options?: ErrorOptions & { readonly file?: string }) {
    super(message, options);
    this.code = code;
    this.file = options?.file;
  }
}

/** One file cannot be read until somebody restores it from a cold storage class. The others can. */
export class ColdFile extends FileError {
  constructor(name: string, noun: string, cause: unknown) {
    super('unavailable', `${name} in ${noun} is in a storage class that cannot be read at once (InvalidObjectState)`, {
      cause,
    });
  }
}

/** A new file was gone when it was read back. The sweep of another process deletes one that has lost a race. */
export class VanishedFile extends FileError {
  constructor(name: string, noun: string) {
    super('unavailable', `${name} was written to ${noun}, and was missing when it was read back`);
  }
}

export const missing = (name: string, noun: string): FileError =>
  new FileError('missing', `${name} is missing in ${noun}`, { file: name });

export const isMissing = (error: unknown): boolean => error instanceof FileError && error.code === 'missing';

/** Whether a file is missing or damaged, so that reading it again will not help. */
export const isLost = (error: unknown): boolean =>
  isMissing(error) || (error instanceof FileError && error.code === 'damaged');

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
