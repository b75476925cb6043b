/** The lab's own DNS server, on a machine of its own. The nodes use no other. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../lab/command.ts';
import { Machine } from '../../lab/namespaces.ts';
import type { Network } from '../../lab/network.ts';

const ADDRESS = '10.77.0.53';

export const dnsNameOf = (machine: string): string => `${machine}.soak.test`;

export class NameServer {
  readonly #machine = new Machine('dns');
  readonly #modeFile: string;
  readonly #resolverFile: string;
  #outages = 0;

  constructor(work: string) {
    this.#modeFile = join(work, 'dns-mode');
    this.#resolverFile = join(work, 'resolv.conf');
    writeFileSync(this.#modeFile, 'up');
    writeFileSync(this.#resolverFile, `nameserver ${ADDRESS}\n`);
  }

  /** Shell text for the boot of a machine that uses this server. */
  get useAsResolver(): string {
    return `mount --bind ${this.#resolverFile} /etc/resolv.conf &&`;
  }

  async start(network: Network, addresses: ReadonlyMap<string, string>): Promise<void> {
    await this.#machine.boot();
    await network.connect(this.#machine, `${ADDRESS}/24`);
    const records = [...addresses].map(([machine, address]) => `${dnsNameOf(machine)}=${address}`);
    const program = join(import.meta.dirname, 'name-server-process.ts');
    const output: string[] = [];
    this.#machine.start([process.execPath, program, ADDRESS, this.#modeFile, ...records], (line) => output.push(line));
    await until('the name server starts', () => output.length > 0);
    if (output[0] !== 'listening') throw new Error(`the name server failed: ${output.join('\n')}`);
  }

  stop(): Promise<void> {
    return this.#machine.powerOff();
  }

  /** `timeout`: queries get no response. `failure`: they get SERVFAIL. */
  async downDuring(mode: 'timeout' | 'failure', task: () => Promise<void>): Promise<void> {
    this.#outages += 1;
    writeFileSync(this.#modeFile, mode);
    await task();
    this.#outages -= 1;
    if (this.#outages === 0) writeFileSync(this.#modeFile, 'up');
  }
}
