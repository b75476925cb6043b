/**
 * Starts `systole-console` and checks that it is listening. It is never a child of the daemon, whose privileges it
 * would inherit.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ListenAddress } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { runFile } from '@systole/machine/system/run-file';
import { consoleUser } from './console-directory.ts';

const unit = 'systole-console.service';
const startTimeoutMs = 10_000;
const connectTimeoutMs = 1000;
const pollMs = 100;

/**
 * If this daemon does not run under systemd, starts nothing and returns the command that starts the process by hand.
 */
export async function startConsole(directory: string): Promise<string | undefined> {
  if (process.env['NOTIFY_SOCKET'] !== undefined) {
    // Does not wait, because during boot systemd may still be waiting for this daemon.
    await runFile('systemctl', ['start', '--no-block', unit], { timeout: startTimeoutMs });
    return undefined;
  }
  const program = `systole-console --folder ${directory}`;
  const isRoot = process.getuid?.() === 0;
  return isRoot ? `setpriv --reuid=${consoleUser} --regid=${consoleUser} --clear-groups ${program}` : program;
}

/** @throws SystoleError if the process would be unable to listen on the address. */
export async function checkListenAddress(listen: ListenAddress): Promise<void> {
  const { host, port } = listen;
  const first = Number(await readFile('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'utf8').catch(() => 1024));
  if (port < first) {
    throw new SystoleError('refused', `port ${port} is privileged; choose port ${first} or higher`);
  }
  const server = createServer();
  try {
    const listening = once(server, 'listening');
    server.listen({ port, exclusive: true, ...(host === undefined ? {} : { host }) });
    await listening;
  } catch (error) {
    throw new SystoleError('refused', listenProblem(listen, error), { cause: error });
  } finally {
    server.close();
  }
}

function listenProblem({ host, port }: ListenAddress, error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'EADDRINUSE') return `port ${port} is already in use; find its owner with ss -ltnp 'sport = :${port}'`;
  return code === 'EADDRNOTAVAIL' ? `${host} is not an address of this machine` : message;
}

/** Whether the address accepts a connection before the timeout. */
export async function isAnswering({ host, port }: ListenAddress, timeoutMs: number): Promise<boolean> {
  const end = performance.now() + timeoutMs;
  for (;;) {
    const socket = connect({ host: host ?? 'localhost', port, timeout: connectTimeoutMs });
    const outcome = await Promise.race(
      ['connect', 'error', 'timeout'].map((event) => once(socket, event).then(() => event)),
    ).catch(() => 'error');
    socket.destroy();
    if (outcome === 'connect') return true;
    if (performance.now() > end) return false;
    await sleep(pollMs);
  }
}
