/** Observes a floating IP address in a benchmark, without disturbing the machines. */
import { readFileSync } from 'node:fs';
import type { Lab } from './cluster.ts';
import { until } from './command.ts';

/** Reads the machine's routing table, because starting a program in each machine would disturb the measurement. */
export function hasAddress(lab: Lab, node: string, address: string): boolean {
  return readFileSync(`/proc/${lab.machine(node).pid}/net/fib_trie`, 'latin1').includes(`${address}\n`);
}

/** A client that pings the address every 5 ms. */
export class Pings {
  readonly #seen: number[] = [];

  constructor(lab: Lab, address: string) {
    lab.client.start(['ping', '-D', '-n', '-i', '0.005', '-W', '1', address], (line) => {
      const at = /^\[(\d+\.\d+)\] \d+ bytes from/u.exec(line)?.[1];
      if (at !== undefined) this.#seen.push(Number(at) * 1000);
    });
  }

  /** The time of the first response after `since`. */
  async answered(since: number): Promise<number> {
    return Math.round(await until('the address answers', () => this.#seen.find((at) => at >= since), 60_000, 5));
  }
}
