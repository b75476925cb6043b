/**
 * The lab's network: a bridge in a separate machine, with one cable to each machine. Cables can be cut, and traffic can
 * be blocked in one direction, without either machine noticing.
 */
import { createHash } from 'node:crypto';
import { run, tryRun } from './command.ts';
import { Machine } from './namespaces.ts';

export class Network {
  /** The name of the interface in each machine. */
  readonly nic: string;
  /** The machine that contains the bridge. */
  readonly switch: Machine;
  readonly #isBeside: boolean;
  #begun: Promise<void> | undefined;
  #blocks = 0;

  /** For machines with several interfaces, `beside` is an existing network whose switch machine is shared. */
  constructor(nic = 'eth0', beside?: Network) {
    this.nic = nic;
    this.#isBeside = beside !== undefined;
    this.switch = beside?.switch ?? new Machine('switch');
  }

  get #bridge(): string {
    return `br-${this.nic}`;
  }

  async open(): Promise<void> {
    if (this.#isBeside) return;
    await this.switch.boot();
    await this.#addBridge();
  }

  /** Creates the bridge. An additional network does this when its first cable is connected. */
  async #begin(): Promise<void> {
    if (this.#isBeside) await (this.#begun ??= this.#addBridge());
  }

  async #addBridge(): Promise<void> {
    // Without snooping, multicast is flooded as on a plain switch.
    await this.#run('ip', 'link', 'add', this.#bridge, 'type', 'bridge', 'forward_delay', '0', 'mcast_snooping', '0');
    await this.#run('ip', 'link', 'set', this.#bridge, 'up');
  }

  async close(): Promise<void> {
    if (!this.#isBeside) await this.switch.powerOff();
  }

  /** Gives `machine` an interface with `addresses` in CIDR notation. This must be repeated after each boot. */
  async connect(machine: Machine, ...addresses: readonly string[]): Promise<void> {
    await machine.plugIn(this);
    for (const address of addresses) {
      const isVersion6 = address.includes(':');
      await machine.run('ip', 'address', 'add', address, 'dev', this.nic, ...(isVersion6 ? ['nodad'] : []));
    }
    await machine.run('ip', 'link', 'set', this.nic, 'up');
  }

  /** Creates a veth pair whose other end becomes the interface in the network namespace of `pid`. */
  async cable(name: string, pid: number): Promise<void> {
    await this.#begin();
    const port = this.port(name);
    await tryRun(this.#argv('ip', 'link', 'del', port)); // it may be left over from before a power cut
    const peer = ['peer', 'name', this.nic, 'address', this.mac(name), 'netns', String(pid)];
    await this.#run('ip', 'link', 'add', port, 'type', 'veth', ...peer);
    await this.#run('ip', 'link', 'set', port, 'master', this.#bridge, 'up');
  }

  /** Creates a tap device that a machine with its own kernel opens at boot, and returns its name. */
  async socket(name: string): Promise<string> {
    await this.#begin();
    const port = this.port(name);
    const isThere = (await tryRun(this.#argv('ip', 'link', 'show', port))).code === 0;
    if (!isThere) await this.#run('ip', 'tuntap', 'add', port, 'mode', 'tap');
    await this.#run('ip', 'link', 'set', port, 'master', this.#bridge, 'up');
    return port;
  }

  /** Pulls the machine's network cable. */
  async cut(name: string): Promise<void> {
    await this.#run('ip', 'link', 'set', this.port(name), 'down');
  }

  async mend(name: string): Promise<void> {
    await this.#run('ip', 'link', 'set', this.port(name), 'up');
  }

  /** Drops only the packets from `from` to `to`, until `unblock` is called. */
  async block(from: string, to: string): Promise<void> {
    await this.#filter(`iifname "${this.port(from)}" oifname "${this.port(to)}" drop`);
  }

  /** Drops all packets from and to a machine, also after it has rebooted, until `unblock` is called. */
  async isolate(name: string): Promise<void> {
    for (const side of ['iifname', 'oifname']) await this.#filter(`${side} "${this.port(name)}" drop`);
  }

  /** Drops a machine's UDP datagrams in both directions, until `unblock` is called. */
  async blockDatagrams(name: string): Promise<void> {
    for (const side of ['iifname', 'oifname']) await this.#filter(`${side} "${this.port(name)}" meta l4proto udp drop`);
  }

  /** Drops a fraction (0 to 1) of all UDP datagrams, independently on each path, until `unblock` is called. */
  async lose(share: number): Promise<void> {
    await this.#filter(`ether type ip meta l4proto udp numgen random mod 1000 < ${Math.round(share * 1000)} drop`);
  }

  /** Lets IPv4 packets through the current blocks, which then stop only other traffic, such as ARP. */
  async unblockIp(): Promise<void> {
    await this.#run('nft', 'insert rule bridge lab forward ether type ip accept');
  }

  async #filter(rule: string): Promise<void> {
    if (this.#blocks === 0) {
      await this.#run('nft', 'add table bridge lab');
      await this.#run('nft', 'add chain bridge lab forward { type filter hook forward priority 0; }');
    }
    this.#blocks += 1;
    await this.#run('nft', `add rule bridge lab forward ${rule}`);
  }

  /** Removes all blocks and packet loss. */
  async unblock(): Promise<void> {
    if (this.#blocks > 0) await this.#run('nft', 'delete table bridge lab');
    this.#blocks = 0;
  }

  async #run(...command: readonly string[]): Promise<void> {
    await run(this.#argv(...command));
  }

  // Enter only the network namespace, so that PIDs still refer to the host's.
  #argv(...command: readonly string[]): readonly string[] {
    return ['nsenter', '-t', String(this.switch.pid), '-n', '--', ...command];
  }

  /**
   * A machine keeps its MAC address across reboots, as a real one does. Otherwise its neighbours' ARP caches would be
   * stale.
   */
  mac(name: string): string {
    const digest = createHash('sha256').update(`${name} ${this.nic}`).digest('hex');
    return `02:${(digest.match(/../gu) ?? []).slice(0, 5).join(':')}`;
  }

  /** The name of the bridge's end of a machine's cable. The kernel allows 15 characters. */
  port(name: string): string {
    return `${this.nic.replace('eth', 'p')}-${name}`.slice(0, 15);
  }
}
