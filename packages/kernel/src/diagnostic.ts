/** What every finding has, whether it is about the status, the configuration or a planned change, and its form in a terminal. */

/** The common part of all findings. */
export interface Diagnostic<Level extends string = 'error' | 'warning' | 'note'> {
  /** A `note` is a reminder of a deliberate state such as standby. It does not indicate a failure. */
  readonly level: Level;
  readonly text: string;
  /** The cause, and what the cluster has done in response. */
  readonly cause?: string;
  /** What the operator should do. */
  readonly advice?: string;
}

/** The problem and its cause, on one line. */
export const diagnosticText = ({ text, cause }: Pick<Diagnostic, 'text' | 'cause'>): string =>
  cause === undefined ? text : `${text}${text.includes(': ') ? '; ' : ': '}${cause}`;

/** The problem, and its advice on the following line. For the first line of an error, which its caller labels. */
export const withAdvice = (diagnostic: Omit<Diagnostic, 'level'>): string =>
  [diagnosticText(diagnostic), diagnostic.advice ?? []].flat().join('\n  → ');

export const formatDiagnostic = (diagnostic: Diagnostic): string => `${diagnostic.level}: ${withAdvice(diagnostic)}`;
