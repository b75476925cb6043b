/** The report of an import: every setting that is lost, behaves differently or is not needed, with its file and line. */
import { SystoleError } from '@systole/kernel';
import type { TakeoverLevel } from '../finding.ts';

export interface Place {
  readonly file: string;
  /** Starts at 1. */
  readonly line: number;
}

export interface ImportFinding extends Place {
  readonly head: TakeoverLevel;
  readonly text: string;
}

export interface ImportResult {
  /** Statements for `systole configure load`. */
  readonly configuration: string;
  readonly findings: readonly ImportFinding[];
}

/** The error for input that cannot be imported. `problem` must not quote the whole line, which may contain a password. */
export const malformed = ({ file, line }: Place, problem: string): SystoleError =>
  new SystoleError('invalid', `${file}:${line}: ${problem}`, { details: { file, line } });

const heads: readonly TakeoverLevel[] = ['lost', 'different', 'known'];

/** Collects findings. A finding that repeats, as when several nodes share a file, is kept once. */
export class Report {
  readonly #findings = new Map<string, ImportFinding>();

  add(head: TakeoverLevel, { file, line }: Place, text: string): void {
    this.#findings.set(`${file}:${line}:${text}`, { head, file, line, text });
  }

  /** Sorted by severity, file and line. */
  get findings(): readonly ImportFinding[] {
    const all = [...this.#findings.values()];
    const files = [...new Set(all.map(({ file }) => file))];
    return all.toSorted(
      (a, b) =>
        heads.indexOf(a.head) - heads.indexOf(b.head) ||
        files.indexOf(a.file) - files.indexOf(b.file) ||
        a.line - b.line,
    );
  }
}

/** One line per finding, in the format of compiler messages, and a summary. */
export function formatFindings(findings: readonly ImportFinding[]): readonly string[] {
  const counts = heads.map((head) => `${findings.filter((finding) => finding.head === head).length} ${head}`);
  return [...findings.map(({ file, line, head, text }) => `${file}:${line}: ${head}: ${text}`), counts.join(', ')];
}
