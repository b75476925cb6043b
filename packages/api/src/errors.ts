/** The error responses of the HTTP API. */

/** Maps error codes to HTTP status codes. */
export const statusOfCode = {
  invalid: 400,
  /** `details.need` is `pass` if there is no session, or `proof` if the user must authenticate again. */
  signIn: 401,
  permission: 403,
  notFound: 404,
  conflict: 409,
  refused: 422,
  /** `details.retryMs` is how long to wait before retrying. */
  tooMany: 429,
  failed: 500,
  unavailable: 503,
  noQuorum: 503,
  timedOut: 504,
} as const;

/** The body of every error response. */
export interface ErrorBody {
  readonly error: {
    readonly code: keyof typeof statusOfCode;
    readonly message: string;
    readonly details?: Readonly<Record<string, unknown>>;
  };
}
