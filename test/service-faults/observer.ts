/** Watches a service from outside, through a client and each machine's process table. It never asks the cluster. */
import type { Background } from '../lab/command.ts';
import type { Lab } from '../lab/cluster.ts';
import { fileOn, type MachineView, viewOf } from './machine-view.ts';
import { serviceAddress, type Setup } from './setup.ts';

const sampleEveryMs = 250;
/** Each node's direct writes are numbered from its own multiple of this, so that all writes have distinct numbers. */
const numbersPerClient = 1_000_000;
const firstConcurrentNumber = 100 * numbersPerClient;
/** On the client: the numbers of the successful requests. */
const successFile = '/run/successful-requests';

export interface Request {
  readonly at: number;
  readonly number: number;
  readonly isOk: boolean;
}

/** A visit to a node's own address. Only a replicated set-up is written to. */
export interface Probe {
  readonly at: number;
  readonly node: string;
  readonly number: number;
  readonly state: 'writable' | 'ready' | 'unready';
}

export interface Copy {
  readonly node: string;
  /** In the node's namespace. Undefined if the node has the service address, but no main process. */
  readonly pid: number | undefined;
}

export interface Sample {
  readonly at: number;
  readonly copies: readonly Copy[];
}

export class Observer implements Disposable {
  readonly requests: Request[] = [];
  readonly samples: Sample[] = [];
  readonly probes: Probe[] = [];
  /** When each write of the concurrent clients was acknowledged, by its number. */
  readonly concurrentWrites = new Map<number, number>();
  readonly #lab: Lab;
  readonly #setup: Setup;
  readonly #address: string;
  readonly #clients: Background[] = [];
  readonly #views = new Map<string, MachineView>();
  readonly #timer: NodeJS.Timeout;

  constructor(lab: Lab, setup: Setup) {
    this.#lab = lab;
    this.#setup = setup;
    this.#address = setup.address ?? serviceAddress;
    const request = `${quietly(setup.request)} && echo $n >>${successFile}`;
    this.#repeat(this.#address, 0, 0.3, `${request}; echo $n $?`, (number, code) =>
      this.requests.push({ at: performance.now(), number, isOk: code === '0' }),
    );
    if (setup.standby !== undefined) {
      const write = setup.standby.replication === undefined ? 'false' : quietly(setup.request);
      const isReady = quietly(`n=$(tail -n 1 ${successFile}); ${setup.standby.isReady}`);
      const probe = `if ${write}; then echo $n writable; elif ${isReady}; then echo $n ready; else echo $n unready; fi`;
      for (const node of lab.nodes)
        this.#repeat(lab.address(node), lab.number(node) * numbersPerClient, 1, probe, (number, state) =>
          this.probes.push({ at: performance.now(), node, number, state: state as Probe['state'] }),
        );
    }
    if (setup.clients !== undefined) this.#startClients(setup.clients);
    this.#timer = setTimeout(() => void this.#sample(), sampleEveryMs);
  }

  #startClients(command: readonly string[]): void {
    const clients = this.#lab.client.start([...command, String(firstConcurrentNumber)], (line) => {
      const [, number, at] = /^(\d+) (\d+)$/u.exec(line) ?? [];
      if (number === undefined) console.error(`clients: ${line}`);
      else this.concurrentWrites.set(Number(number), Number(at));
    });
    this.#clients.push(clients);
  }

  /** Repeats a script on the client. It must print `$n` and its result. */
  #repeat(
    host: string,
    first: number,
    pauseS: number,
    script: string,
    record: (n: number, result: string) => void,
  ): void {
    const loop = `host=${host}; n=${first}; while n=$((n + 1)); do ${script}; sleep ${pauseS}; done`;
    const client = this.#lab.client.start(['sh', '-c', loop], (line) => {
      const [number, result = ''] = line.split(' ');
      record(Number(number), result);
    });
    this.#clients.push(client);
  }

  /** The oldest main process of each node. A process that has just forked also has its parent's command line. */
  copies(): readonly Copy[] {
    const copyOn = (node: string): Copy => ({ node, pid: this.processes(node, this.#setup.mainProcess)[0] });
    if (this.#setup.standby === undefined && this.#setup.hasReplicas !== true)
      return this.#lab.nodes.map(copyOn).filter(({ node, pid }) => pid !== undefined && !this.#isPaused(node));
    // The second pass excludes a node that has released the address during the first.
    const hasAddress = (node: string): boolean => this.#view(node).hasAddress(this.#address);
    return this.#lab.nodes.filter(hasAddress).filter(hasAddress).map(copyOn);
  }

  #isPaused(node: string): boolean {
    const { runsIf } = this.#setup;
    return runsIf !== undefined && !runsIf.matches.test(fileOn(this.#lab.machine(node), runsIf.file));
  }

  #view(node: string): MachineView {
    const view = this.#views.get(node) ?? viewOf(this.#lab.machine(node));
    this.#views.set(node, view);
    return view;
  }

  /** Machines with their own kernel respond at different moments, so two copies overlap only if a second look finds both again. */
  async #sample(): Promise<void> {
    const look = async (): Promise<readonly Copy[]> => {
      await Promise.all(this.#lab.nodes.map((node) => this.#view(node).refresh()));
      return this.copies();
    };
    const first = await look();
    const confirmed = async (): Promise<readonly Copy[]> =>
      (await look()).filter((copy) => first.some(({ node }) => node === copy.node));
    const copies = first.length > 1 ? await confirmed() : first;
    this.samples.push({ at: performance.now(), copies });
    this.#timer.refresh();
  }

  /** The nodes that should be ready to take over. */
  standbys(): readonly string[] {
    if (this.#setup.standby === undefined) return [];
    const active = this.copies()[0]?.node;
    return this.#lab.nodes.filter((node) => node !== active);
  }

  /** When all standbys were last seen ready to take over. Without standbys, that is now. */
  redundantAt(): number {
    const readyAt = (node: string): number =>
      this.probes.findLast((probe) => probe.node === node && probe.state === 'ready')?.at ?? 0;
    return Math.min(performance.now(), ...this.standbys().map(readyAt));
  }

  /** The numbers of all acknowledged writes, through any address. */
  acknowledged(): readonly number[] {
    const direct = this.probes.filter(({ state }) => state === 'writable');
    const single = [...this.requests.filter(({ isOk }) => isOk), ...direct].map(({ number }) => number);
    return [...single, ...this.concurrentWrites.keys()];
  }

  processes(node: string, pattern: RegExp): readonly number[] {
    return [...this.#view(node).commands()]
      .flatMap(([pid, command]) => (pattern.test(command) ? [pid] : []))
      .toSorted((a, b) => a - b);
  }

  /** How long the client has seen only successes, or only failures, since `since`. */
  streakMs(isOk: boolean, since: number): number {
    const other = this.requests.findLast((request) => request.isOk !== isOk)?.at ?? since;
    return Math.max(0, (this.requests.at(-1)?.at ?? since) - Math.max(since, other));
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    for (const client of this.#clients) client.process.kill('SIGKILL');
  }
}

const quietly = (script: string): string => `(${script}) >/dev/null 2>&1`;
