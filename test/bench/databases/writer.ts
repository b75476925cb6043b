/** A client that begins to insert a row every 100 ms, each once. It waits for none: its own timeouts would be in the figures. */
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

  /** Waits until rows were acknowledged for two seconds from now on, without a longer wait than half a second. */
  async steady(): Promise<void> {
    const asked = Date.now();
    const isSteady = (): boolean => {
      const since = (this.#acknowledged.at(-1)?.at ?? 0) - 2000;
      return since >= asked && this.longestGapMs(since) < 500;
    };
    await this.#contender.lab.until('rows are written', isSteady, backMs, 200);
  }

  /** Rows that were acknowledged and are not there. A read that fails is asked again. */
  async lost(): Promise<readonly number[]> {
    const written = this.#acknowledged.map(({ row }) => row);
    const read = async (): Promise<ReadonlySet<number> | undefined> => {
      const rows = await this.#contender.stored();
      return rows.size > 1 ? rows : undefined;
    };
    const stored = await until('the rows can be read', read, backMs, 500);
    return written.filter((row) => !stored.has(row));
  }

  /** The longest wait for an acknowledgement that came since then. */
  longestGapMs(since: number): number {
    const times = this.#acknowledged.map(({ at }) => at);
    return Math.max(...times.map((at, index) => (at < since ? 0 : at - (times[index - 1] ?? at))));
  }
}
