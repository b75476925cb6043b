/**
 * Keeps the port of the join tokens open without a Node.js process. A shell holds the socket and the server's state, and waits for a
 * `sleep` that the kernel terminates when a client connects. The shell then runs the server, which exits when it is idle.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import process from 'node:process';
import { ignoringCodes } from '@systole/kernel';
import { signalOnInput } from '@systole/linux/native/input-signal';

/** The server inherits the socket, and a pipe for its next state. */
export const listenerDescriptor = 3;
export const stateDescriptor = 4;

/** The server also runs at this interval, so that the port closes after the last token has expired. */
const wakeEveryS = 300;

/** The `sleep` starts before the server, so that no connection is missed between the two. The state is on no command line. */
const script = `
state=$(cat)
while [ -n "$state" ]; do
  sleep ${wakeEveryS} ${listenerDescriptor}<&- &
  sleeper=$!
  state=$(printf %s "$state" | SYSTOLE_WAITER=$sleeper "$@" ${stateDescriptor}>&1 >/dev/null)
  [ -n "$state" ] || kill $sleeper
  wait
done`;

/** Opens the port, and runs `server` once now and again for later connections, until it leaves no state. */
export async function startListener(
  address: { readonly port: number; readonly host?: string },
  server: readonly string[],
  state: string,
): Promise<void> {
  const socket = createServer((client) => client.destroy());
  await once(socket.listen(address), 'listening');
  const { fd } = (socket as unknown as { readonly _handle: { readonly fd: number } })._handle;
  const child = spawn('/bin/sh', ['-c', script, 'systole-tokens', ...server], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore', fd],
  });
  socket.close();
  await once(child, 'spawn');
  child.unref();
  if (child.stdin !== null) await once(child.stdin.end(state), 'close');
}

/** The server calls this before it accepts connections. A `sleep` that has already exited has the same effect. */
export async function wakeOnConnection(): Promise<void> {
  const setOwner = await signalOnInput();
  ignoringCodes(['ESRCH'], () => setOwner(listenerDescriptor, Number(process.env['SYSTOLE_WAITER'])));
}

/** Makes a listener run its server. Resolves when that has closed the connection, or if nothing listens. */
export async function wake(
  { host, port }: { readonly host: string; readonly port: number },
  timeoutMs: number,
): Promise<void> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(Math.max(1, Math.ceil(timeoutMs))) });
  // Every error ends with `close` too.
  await new Promise(
    (resolve) =>
      void socket
        .on('error', () => undefined)
        .on('close', resolve)
        .end()
        .resume(),
  );
}
