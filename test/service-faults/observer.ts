/** Watches a service from outside, through a client and each machine's process table. It never asks the cluster. */
import { readdirSync, readFileSync } from 'node:fs';
import type { Background } from '../lab/command.ts';
import type { Lab } from '../lab/cluster.ts';
import type { Setup } from './setup.ts';

const sampleEveryMs = 250;

export interface Request {
  readonly at: number;
  readonly number: number;
  readonly isOk: boolean;
}

export interface Copy {
  readonly node: string;
  /** In the node's namespace. */
  readonly pid: number;
}

export interface Sample {
  readonly at: number;
  readonly copies: readonly Copy[];
}

export class Observer implements Disposable {
  readonly requests: Request[] = [];
  readonly samples: Sample[] = [];
  readonly #lab: Lab;
  readonly #setup: Setup;
  readonly #client: Background;
  readonly #timer: NodeJS.Timeout;

  constructor(lab: Lab, setup: Setup) {
    this.#lab = lab;
    this.#setup = setup;
    const loop = `n=0; while n=$((n + 1)); do (${setup.request}) >/dev/null 2>&1; echo "$n $?"; sleep 0.3; done`;
    this.#client = lab.client.start(['sh', '-c', loop], (line) => {
      const [number, code] = line.split(' ');
      this.requests.push({ at: performance.now(), number: Number(number), isOk: code === '0' });
    });
    this.#timer = setInterval(() => this.samples.push({ at: performance.now(), copies: this.copies() }), sampleEveryMs);
  }

  /** The oldest main process of each node. A process that has just forked also has its parent's command line. */
  copies(): readonly Copy[] {
    return this.#lab.nodes.flatMap((node) =>
      this.processes(node, this.#setup.mainProcess)
        .slice(0, 1)
        .map((pid) => ({ node, pid })),
    );
  }

  processes(node: string, pattern: RegExp): readonly number[] {
    const machine = this.#lab.machine(node);
    if (!machine.isOn) return [];
    const proc = `/proc/${machine.pid}/root/proc`;
    const pids = unlessGone(() => readdirSync(proc), []).filter((name) => /^\d+$/u.test(name));
    // Until a booting machine has changed its root, it may still see the host's processes.
    if (!unlessGone(() => readFileSync(`${proc}/1/comm`, 'utf8'), '').startsWith('systemd')) return [];
    return pids
      .filter((pid) =>
        pattern.test(unlessGone(() => readFileSync(`${proc}/${pid}/cmdline`, 'utf8'), '').replaceAll('\0', ' ')),
      )
      .map(Number)
      .toSorted((a, b) => a - b);
  }

  /** How long the client has seen only successes, or only failures, since `since`. */
  streakMs(isOk: boolean, since: number): number {
    const other = this.requests.findLast((request) => request.isOk !== isOk)?.at ?? since;
    return Math.max(0, (this.requests.at(-1)?.at ?? since) - Math.max(since, other));
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#client.process.kill('SIGKILL');
  }
}

/** A process, or a whole machine, may disappear at any moment. */
function unlessGone<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '')) return fallback;
    throw error;
  }
}
