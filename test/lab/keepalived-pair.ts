/**
 * Two machines that run keepalived or Systole with equivalent configurations. The floating addresses are on a service
 * network (eth1), and Systole's heartbeats on eth0.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Lab } from './cluster.ts';
import { startEcho } from './datagram-probe.ts';
import { Network } from './network.ts';
import { processesOfMachine, sendSignal } from './processes.ts';

export const missingKeepalived: string | undefined = existsSync('/usr/sbin/keepalived')
  ? undefined
  : 'keepalived is not installed';

export const pairNodes = ['n1', 'n2'] as const;

export interface InstanceOptions {
  readonly addresses: readonly string[];
  /** Further lines of the `vrrp_instance`. */
  readonly lines?: string;
  /** Further top-level blocks. */
  readonly blocks?: string;
}

/** A configuration in which n1 has priority 150 and n2 has 100. */
const configurationOf = (node: string, { addresses, lines = '', blocks = '' }: InstanceOptions): string => `
global_defs {
  vrrp_version 3
  script_user root
}
${blocks}
vrrp_instance web {
  state BACKUP
  interface eth1
  virtual_router_id 51
  priority ${node === 'n1' ? 150 : 100}
  advert_int 0.1
  virtual_ipaddress {
    ${addresses.map((address) => `${address}/24`).join('\n    ')}
  }
  ${lines}
}
`;

export class KeepalivedPair implements AsyncDisposable {
  readonly lab: Lab;
  readonly service: Network;

  private constructor(lab: Lab) {
    this.lab = lab;
    this.service = new Network('eth1', lab.network);
  }

  static async open(options: InstanceOptions): Promise<KeepalivedPair> {
    const pair = new KeepalivedPair(await Lab.open({ nodes: pairNodes }));
    try {
      await pair.service.connect(pair.lab.client, '10.8.0.250/24');
      for (const node of pairNodes) {
        await pair.lab.file(`${node}.conf`, configurationOf(node, options));
        await pair.#wire(node);
      }
    } catch (error) {
      await pair.lab.close();
      throw error;
    }
    return pair;
  }

  async #wire(node: string): Promise<void> {
    await this.service.connect(this.lab.machine(node), `10.8.0.${node.slice(1)}/24`);
    await startEcho(this.lab.machine(node));
  }

  /**
   * Suspends all processes first. Otherwise keepalived's VRRP process could notice the death of its parent and hand
   * over gracefully, which a real power cut does not allow.
   */
  async powerOff(node: string): Promise<void> {
    for (const pid of processesOfMachine(this.lab.machine(node).pid)) sendSignal(pid, 'SIGSTOP');
    await this.lab.powerOff(node);
  }

  /** Powers a machine on, without starting a manager. */
  async switchOn(node: string): Promise<void> {
    await this.lab.switchOn(node);
    await this.#wire(node);
  }

  configurationFile(node: string): string {
    return join(this.lab.folder, `${node}.conf`);
  }

  /** The machines share /tmp, so keepalived writes its state dumps to the private /run. */
  async startKeepalived(node: string): Promise<void> {
    await this.lab.machine(node).run('env', 'TMPDIR=/run', 'keepalived', `--use-file=${this.configurationFile(node)}`);
  }

  async stopKeepalived(node: string): Promise<void> {
    await this.lab.machine(node).run('sh', '-c', 'kill "$(cat /run/keepalived.pid)"');
  }

  async runsKeepalived(node: string): Promise<boolean> {
    return (await this.lab.machine(node).tryRun(['pgrep', '--runstates', 'R,S,D,T', '-x', 'keepalived'])).code === 0;
  }

  /** Starts an empty cluster, and returns the path of the imported configuration. */
  async startCluster(): Promise<string> {
    const { lab } = this;
    await Promise.all(pairNodes.map((node) => lab.startDaemon(node)));
    const files = pairNodes.map((node) => `${node}=${this.configurationFile(node)}`);
    const imported = await lab.systole('n1', 'import', 'keepalived', ...files);
    await lab.settled(pairNodes);
    return await lab.file('pair.crm', imported);
  }

  /** The running machines that have the address, on any interface. */
  async holders(address: string): Promise<readonly string[]> {
    const running = pairNodes.filter((node) => this.lab.machine(node).isOn);
    const listings = await Promise.all(
      running.map((node) => this.lab.machine(node).run('ip', '-o', 'address', 'show', 'to', address)),
    );
    return running.filter((_node, index) => listings[index] !== '');
  }

  async heldBy(address: string, ...nodes: readonly string[]): Promise<void> {
    await this.lab.until(
      `${address} is on ${nodes.join(' and ') || 'no node'}`,
      async () => (await this.holders(address)).join() === nodes.join(),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.lab.close();
  }
}
