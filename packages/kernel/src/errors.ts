/**
 * Error codes, classified by what the caller can do about the failure. Scripts rely on them, so a code never changes
 * its meaning.
 */
export type ErrorCode =
  | 'invalid' // the request or input is wrong and must be corrected
  | 'signIn' // the caller is not authenticated, or not strongly enough
  | 'tooMany' // a rate or concurrency limit was reached; retry later
  | 'notFound' // no object has that name
  | 'refused' // valid, but not allowed in the current state
  | 'conflict' // based on state that has since changed
  | 'permission' // the user is not authorized
  | 'noQuorum' // this partition has no quorum
  | 'timedOut' // the request timed out; its outcome is unknown
  | 'unavailable' // the daemon is not running or not ready
  | 'failed'; // the operation was attempted and failed

/** An error reported to a user or an external program. The message says what happened, where, and what to do next. */
export class SystoleError extends Error {
  override readonly name = 'SystoleError';
  readonly code: ErrorCode;
  /** Machine-readable details as plain JSON: ids, locations, expected and actual values. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: ErrorCode,
    message: string,
    options: { readonly details?: Readonly<Record<string, unknown>>; readonly cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.details = options.details ?? {};
  }
}

/** The message of a `timedOut` error: why there was no result, and after a semicolon, what that means for the caller. */
export const timeoutMessage = (cause: string, consequence = 'the outcome is unknown'): string =>
  `${cause}; ${consequence}`;

/** Runs `act`, and rethrows any error as a SystoleError with the message `CONTEXT: ORIGINAL MESSAGE`. */
export function withErrorContext<Value>(code: ErrorCode, context: string, act: () => Value): Value {
  try {
    return act();
  } catch (error) {
    throw new SystoleError(code, `${context}: ${(error as Error).message}`, { cause: error });
  }
}

/** A `catch` handler that turns errors with one of these codes, such as ENOENT, into undefined. */
export const ignoreCodes =
  (...codes: readonly string[]) =>
  (error: unknown): undefined => {
    if (!codes.includes((error as { readonly code?: string }).code ?? '')) throw error;
  };

/** The synchronous form of `ignoreCodes`. */
export function ignoringCodes<Value>(codes: readonly string[], act: () => Value): Value | undefined {
  try {
    return act();
  } catch (error) {
    return ignoreCodes(...codes)(error);
  }
}
