/** A client that writes the numbers 1, 2, 3, … to a service, and records those that the service has acknowledged. */
import { until } from './command.ts';
import type { Machine } from './namespaces.ts';

export class AcknowledgedWrites {
  readonly #numbers: number[] = [];
  #lastError = '';

  /**
   * Runs until the machine loses power.
   *
   * @param write A Bash command that stores `$i`, and succeeds only if that was acknowledged.
   * @param prepare A command that runs once in the same shell.
   */
  constructor(machine: Machine, write: string, prepare = '') {
    const loop = `${prepare}\nfor ((i = 1; ; i++)); do if { ${write}; } >&2; then echo "acknowledged $i"; fi; sleep 0.2; done`;
    machine.start(['bash', '--norc', '-c', loop], (line) => {
      const [, number] = /^acknowledged (\d+)$/u.exec(line) ?? [];
      if (number === undefined) this.#lastError = line;
      else this.#numbers.push(Number(number));
    });
  }

  /** Waits until five more writes have been acknowledged. */
  async continue(): Promise<void> {
    const wanted = this.#numbers.length + 5;
    await until('writes are acknowledged', () => this.#numbers.length >= wanted, 180_000).catch((error: unknown) => {
      throw new Error(`${String(error)}; the last output was: ${this.#lastError}`, { cause: error });
    });
  }

  /** The acknowledged numbers that are missing from the lines that `read` returns. */
  async lost(read: () => Promise<string>): Promise<readonly number[]> {
    const acknowledged = [...this.#numbers];
    const stored = new Set((await read()).split('\n').map(Number));
    return acknowledged.filter((number) => !stored.has(number));
  }
}
