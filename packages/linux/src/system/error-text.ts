/** The first line of an error's message, for the log. */
export const errorText = (error: unknown): string =>
  error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error);
