/** Why something outside cannot be used, such as an optional package: one line for the log. */
export const errorText = (error: unknown): string =>
  error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error);
