/** Controls a member's client with JSON lines, and collects its output. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { until } from '../../lab/command.ts';
import type { Machine } from '../../lab/namespaces.ts';

export interface Answer {
  /** The members of a view that the client received. */
  readonly view?: readonly number[];
  readonly at?: number;
  readonly done?: boolean;
  readonly ms?: number;
  readonly latencies?: readonly number[];
  readonly problem?: string;
  readonly scheduling?: string;
}

export interface Order {
  readonly count: number;
  readonly bytes: number;
  /** The number of messages in flight at a time. */
  readonly window: number;
  readonly service?: 'safe';
}

/** The timeout of one batch of messages, generous because the host may be busy. */
const RUN_MAX_MS = 60_000;

export class Member {
  readonly answers: Answer[] = [];
  readonly startedAt = Date.now();
  readonly #child: ChildProcess;

  constructor(machine: Machine, command: readonly string[]) {
    const [program = '', ...rest] = machine.argv(...command);
    this.#child = spawn('setpriv', ['--pdeathsig', 'KILL', program, ...rest], { stdio: ['pipe', 'pipe', 'ignore'] });
    const { stdin, stdout } = this.#child;
    stdin?.on('error', () => undefined); // the machine may have lost power
    if (stdout !== null)
      createInterface({ input: stdout }).on('line', (line) => this.answers.push(JSON.parse(line) as Answer));
  }

  get members(): number {
    return this.answers.findLast(({ view }) => view !== undefined)?.view?.length ?? 0;
  }

  /** The time of the first view with this many members after `since`. */
  saw(members: number, since: number): number | undefined {
    return this.answers.find(({ view, at = 0 }) => view?.length === members && at >= since)?.at;
  }

  /** The times of all views after `since`. */
  changes(since: number): readonly number[] {
    return this.answers.flatMap(({ view, at = 0 }) => (view !== undefined && at >= since ? [at] : []));
  }

  tell(order: Order | { readonly leave: true } | { readonly readmit: number }): void {
    this.#child.stdin?.write(`${JSON.stringify(order)}\n`);
  }

  async carryOut(order: Order): Promise<{ readonly ms: number; readonly latencies: readonly number[] }> {
    const since = this.answers.length;
    this.tell(order);
    const { ms = 0, latencies = [] } = await until(
      `${order.count} messages of ${order.bytes} bytes`,
      () => this.answers.slice(since).find(({ done }) => done === true),
      RUN_MAX_MS,
      5,
    );
    return { ms, latencies };
  }
}
