/**
 * An out-of-band power switch for the lab's nodes, like a BMC. It is a Unix socket that accepts one command (`off
 * NODE`, `on NODE`, `reboot NODE`, `status NODE`, `monitor`), with or without a newline, and responds with `ok …` or
 * `error …`.
 */
import { chmod, rm } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { once } from 'node:events';

export interface Outlets {
  off(node: string): Promise<void>;
  on(node: string): Promise<void>;
  isOn(node: string): boolean;
  has(node: string): boolean;
}

export class PowerSwitch {
  readonly socketPath: string;
  readonly #machines: Outlets;
  readonly #server: Server;
  /** Every command with its time, so that tests can tell when a node was fenced. */
  readonly log: { readonly at: number; readonly command: string; readonly node: string }[] = [];
  /** The operation in progress on each outlet. Operations on one outlet are serialized. */
  readonly #outlets = new Map<string, Promise<unknown>>();

  constructor(socketPath: string, outlets: Outlets) {
    this.socketPath = socketPath;
    this.#machines = outlets;
    this.#server = createServer((socket) => this.#serve(socket, outlets));
  }

  async open(): Promise<void> {
    await rm(this.socketPath, { force: true });
    this.#server.listen(this.socketPath);
    await once(this.#server, 'listening');
    await chmod(this.socketPath, 0o666);
  }

  async close(): Promise<void> {
    this.#server.close();
    await once(this.#server, 'close');
  }

  /** Switches an outlet as a fence agent would, after any operation that is in progress on it. */
  async turn(state: 'on' | 'off', node: string): Promise<void> {
    await this.#carryOut(state, node, this.#machines);
  }

  #serve(socket: Socket, outlets: Outlets): void {
    socket.setEncoding('utf8');
    socket.on('error', () => socket.destroy()); // the calling node may just have been powered off
    socket.once('data', (line: string) => {
      const [command = '', node = ''] = line.trim().split(/\s+/u);
      this.#carryOut(command, node, outlets).then(
        (answer) => socket.end(`${answer}\n`),
        (error: unknown) => socket.end(`error ${String(error)}\n`),
      );
    });
  }

  async #carryOut(command: string, node: string, outlets: Outlets): Promise<string> {
    if (command === 'monitor') return 'ok';
    if (!outlets.has(node)) return `error no outlet for ${node}`;
    this.log.push({ at: Date.now(), command, node });
    switch (command) {
      case 'status':
        return `ok ${outlets.isOn(node) ? 'on' : 'off'}`;
      case 'off':
        await this.#inTurn(node, () => outlets.off(node));
        return 'ok off';
      case 'on':
        await this.#inTurn(node, async () => (outlets.isOn(node) ? undefined : await outlets.on(node)));
        return 'ok on';
      case 'reboot': {
        const off = this.#inTurn(node, () => outlets.off(node));
        // Respond before the slow boot finishes: fencing only requires that the node was off.
        this.#inTurn(node, () => outlets.on(node)).catch((error: unknown) =>
          process.stderr.write(`power switch: ${node}: ${String(error)}\n`),
        );
        await off;
        return 'ok rebooted';
      }
      default:
        return `error unknown command ${command}`;
    }
  }

  #inTurn(node: string, act: () => Promise<void>): Promise<void> {
    const done = (this.#outlets.get(node) ?? Promise.resolve()).then(act);
    this.#outlets.set(
      node,
      done.catch(() => undefined),
    );
    return done;
  }
}
