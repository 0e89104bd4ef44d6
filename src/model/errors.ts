// Failures that are not the fault of the client.

/** The code is also that of the problem response. */
export type FailureCode = 'store-unavailable' | 'not-replicated' | 'overloaded' | 'draining' | 'storage-full';

/** A temporary failure: the client may repeat the request. */
export class ServiceFailure extends Error {
  readonly code: FailureCode;

  constructor(code: FailureCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'ServiceFailure';
    this.code = code;
  }
}

/** Redis works, but the file with an item cannot be read. */
export class ArchiveFailure extends ServiceFailure {
  constructor(cause: Error) {
    super('store-unavailable', 'cannot read the archive', { cause });
  }
}
