/**
 * The transcript of a run, with one line per significant event. Its length is bounded, but the fingerprint covers all
 * lines.
 */
import { Fingerprint } from '../determinism/random-choices.ts';

export interface TranscriptLine {
  readonly at: number;
  /** The node's name; empty for events of the world. */
  readonly source: string;
  readonly text: string;
}

/** Maximum number of lines kept; the oldest are dropped. A run of 60 virtual seconds with faults writes about 2,000. */
const LINES_MAX = 50_000;

export class Transcript {
  readonly #lines: TranscriptLine[] = [];
  readonly #print = new Fingerprint();
  #dropped = 0;

  add(at: number, source: string, text: string): void {
    this.#print.add(`${at} ${source} ${text}\n`);
    this.#lines.push({ at, source, text });
    if (this.#lines.length > LINES_MAX) {
      this.#lines.splice(0, LINES_MAX / 2);
      this.#dropped += LINES_MAX / 2;
    }
  }

  /** Equal for two runs only if their transcripts are identical. */
  get fingerprint(): string {
    return this.#print.toString();
  }

  lines(from = 0, to = Infinity): readonly string[] {
    const chosen = this.#lines.filter(({ at }) => at >= from && at <= to);
    const width = Math.max(4, ...chosen.map(({ source }) => source.length));
    const head = this.#dropped > 0 ? [`(${this.#dropped} earlier lines were dropped)`] : [];
    return [
      ...head,
      ...chosen.map(
        ({ at, source, text }) => `${(at / 1000).toFixed(3).padStart(9)}s  ${source.padEnd(width)}  ${text}`,
      ),
    ];
  }
}
