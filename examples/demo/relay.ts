/**
 * A network that can be split without root. Each node has its own loopback address. Its peers send to another port of
 * that address, from which this relay forwards their datagrams.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';

const nodePort = 15_405;
const relayPort = 15_406;
/** Each sandbox on this machine takes one of the networks 127.0.N.0/24. */
const sandboxesMax = 16;

export class Relay {
  /** The nodes that are cut off from all others. */
  readonly isolated = new Set<string>();
  readonly #nodes: readonly string[];
  readonly #sockets = new Map<string, Socket>();
  #network = 0;

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  addressOf(node: string): string {
    return `127.0.${this.#network}.${this.#nodes.indexOf(node) + 1}`;
  }

  get serviceAddress(): string {
    return `127.0.${this.#network}.100`;
  }

  /** The link in a node's configuration file. */
  linkOf(node: string): object {
    const peers = this.#nodes.filter((peer) => peer !== node).map((peer) => `${this.addressOf(peer)}:${relayPort}`);
    return { address: this.addressOf(node), port: nodePort, peers, loopback: false };
  }

  /** Takes the first network that no other sandbox or demo uses. The addresses are valid from then on. */
  async open(): Promise<void> {
    for (; ; this.#network += 1) {
      try {
        return await this.#bind();
      } catch (error) {
        this.close();
        if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE' || this.#network + 1 === sandboxesMax) throw error;
      }
    }
  }

  close(): void {
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
  }

  async #bind(): Promise<void> {
    for (const node of this.#nodes) {
      const socket = createSocket('udp4', (bytes, { address }) => this.#forward(bytes, address, node));
      this.#sockets.set(node, socket);
      await once(socket.bind(relayPort, this.addressOf(node)), 'listening');
    }
  }

  #forward(bytes: Uint8Array, source: string, to: string): void {
    const from = this.#nodes.find((node) => this.addressOf(node) === source);
    if (from === undefined || this.isolated.has(from) || this.isolated.has(to)) return;
    this.#sockets.get(from)?.send(bytes, nodePort, this.addressOf(to));
  }
}
