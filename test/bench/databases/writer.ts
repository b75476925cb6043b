/**
 * A client that starts one insert every 100 ms. It never waits for an earlier insert, so its timeouts do not affect the
 * measurement.
 */
import { until } from '../../lab/command.ts';
import { backMs, type Contender } from './contender.ts';

export class Writer {
  readonly #acknowledged: { readonly row: number; readonly at: number }[] = [];
  readonly #contender: Contender;

  constructor(contender: Contender) {
    this.#contender = contender;
    const attempt = 'timeout 3 sh -c "$0" >/dev/null 2>&1 && echo $i';
    const loop = `export i=0; while :; do i=$((i + 1)); ( { ${attempt}; } & ); sleep 0.1; done`;
    contender.lab.client.start(['sh', '-c', loop, contender.insert], (line, stream) => {
      if (stream === 'stdout') this.#acknowledged.push({ row: Number(line), at: Date.now() });
    });
  }

  /** Waits until inserts have been acknowledged for two seconds with no gap longer than half a second. */
  async steady(): Promise<void> {
    const asked = Date.now();
    const isSteady = (): boolean => {
      const since = (this.#acknowledged.at(-1)?.at ?? 0) - 2000;
      return since >= asked && this.longestGapMs(since) < 500;
    };
    await this.#contender.lab.until('rows are written', isSteady, backMs, 200);
  }

  /** Returns the rows that were acknowledged but are missing. A failed read is retried. */
  async lost(): Promise<readonly number[]> {
    const written = this.#acknowledged.map(({ row }) => row);
    const read = async (): Promise<ReadonlySet<number> | undefined> => {
      const rows = await this.#contender.stored();
      return rows.size > 1 ? rows : undefined;
    };
    const stored = await until('the rows can be read', read, backMs, 500);
    return written.filter((row) => !stored.has(row));
  }

  /** The longest gap between acknowledgements after `since`. */
  longestGapMs(since: number): number {
    const times = this.#acknowledged.map(({ at }) => at);
    return Math.max(...times.map((at, index) => (at < since ? 0 : at - (times[index - 1] ?? at))));
  }
}
