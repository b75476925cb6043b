/** How a tool takes part in the differential test. */

/** Random choices, determined by the seed. */
export interface Choices {
  readonly oneOf: <T>(...options: readonly T[]) => T;
  /** The words with the given probability, else none. */
  readonly sometimes: (probability: number, ...words: readonly string[]) => readonly string[];
}

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
  /** The CIB file afterwards. */
  readonly cib: string;
}

export interface Comparison {
  readonly argv: readonly string[];
  readonly before: string;
  readonly pacemaker: Outcome;
  readonly systole: Outcome;
  /** The first aspect in which they differ. */
  readonly aspect: 'status' | 'cib' | 'output';
}

export interface Tool {
  readonly name: string;
  /** Generates a command line for the CIB in `CIB_file`. It must not make Pacemaker contact a daemon or run an agent. */
  readonly generate: (choices: Choices, cib: string) => readonly string[];
  /** Whether programs parse the text output of this command. XML is always compared. */
  readonly isParsed?: (argv: readonly string[]) => boolean;
  /** Removes what may differ from a line of output. */
  readonly normalize?: (line: string) => string;
  /** Each is a row of the table in docs/reference/compatibility.md. */
  readonly deliberate?: Readonly<Record<string, (comparison: Comparison) => boolean>>;
}

export const hasAny = (argv: readonly string[], ...options: readonly string[]): boolean =>
  options.some((option) => argv.includes(option));
