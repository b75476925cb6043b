/** Sends a numbered UDP datagram every 5 ms to a floating address, and records which of them a machine echoes. */
import { createSocket } from 'node:dgram';
import { type Background, until } from './command.ts';
import type { Machine } from './namespaces.ts';

const port = 7007;
const probeIntervalMs = 5;

/** Starts the echo server. It listens on all addresses, so it answers for whichever the machine has. */
export async function startEcho(machine: Machine): Promise<void> {
  let isReady = false;
  machine.start([process.execPath, import.meta.filename, 'echo', machine.name], () => (isReady = true));
  await until(`the echo server on ${machine.name} listens`, () => isReady);
}

interface Echo {
  readonly sequence: number;
  /** The Unix time in milliseconds at which the datagram was sent. */
  readonly sent: number;
  readonly node: string;
}

export class DatagramProbe implements Disposable {
  readonly #echoes: Echo[] = [];
  readonly #client: Background;

  constructor(client: Machine, address: string) {
    this.#client = client.start([process.execPath, import.meta.filename, 'send', address], (line, stream) => {
      const [sequence, sent, node = ''] = line.split(' ');
      if (stream === 'stdout') this.#echoes.push({ sequence: Number(sequence), sent: Number(sent), node });
    });
  }

  /** Waits until `node` has echoed 20 more datagrams, and returns the position for `since`. */
  async answeredBy(node: string): Promise<number> {
    const from = this.#echoes.length;
    const count = (): number => this.#echoes.slice(from).filter((echo) => echo.node === node).length;
    await until(`${node} answers the probe`, () => count() >= 20, 60_000);
    return this.#echoes.length - 1;
  }

  /** The datagrams lost since a position, and the longest time between two answered ones with a loss in between. */
  since(position: number): { readonly lost: number; readonly outageMs: number } {
    const first = this.#echoes[position]?.sequence ?? 0;
    const echoes = this.#echoes.filter(({ sequence }) => sequence >= first).toSorted((a, b) => a.sequence - b.sequence);
    let [lost, outageMs] = [0, 0];
    for (const [index, echo] of echoes.entries()) {
      const previous = echoes[index - 1];
      if (previous === undefined || echo.sequence <= previous.sequence + 1) continue;
      lost += echo.sequence - previous.sequence - 1;
      outageMs = Math.max(outageMs, echo.sent - previous.sent);
    }
    return { lost, outageMs };
  }

  [Symbol.dispose](): void {
    this.#client.process.stdout?.destroy(); // the client exits on its next write
  }
}

if (import.meta.main) {
  const [role, argument = ''] = process.argv.slice(2);
  const socket = createSocket({ type: 'udp4', recvBufferSize: 4_000_000 });
  // An unreachable destination is a lost datagram, which the gap in the sequence shows.
  const ignoreError = (): void => undefined;
  if (role === 'echo') {
    socket.on('message', (data, from) =>
      socket.send(`${data.toString()} ${argument}`, from.port, from.address, ignoreError),
    );
    socket.bind(port, () => console.log('listening'));
  } else {
    let sequence = 0;
    socket.on('message', (data) => process.stdout.write(`${data.toString()}\n`));
    setInterval(() => socket.send(`${sequence++} ${Date.now()}`, port, argument, ignoreError), probeIntervalMs);
  }
}
