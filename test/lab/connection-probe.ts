/**
 * Opens a connection every 5 ms, and prints a JSON line whenever that starts or stops succeeding: `node
 * connection-probe.ts 10.77.0.1 80`. With `--host`, a refused connection counts as a success, because it shows that the
 * address exists.
 */
import { connect } from 'node:net';

export interface Change {
  /** The Unix time in milliseconds at which the first attempt with the new outcome began. */
  readonly at: number;
  readonly isThere: boolean;
}

const everyMs = 5;
const timeoutMs = 100;

interface Attempt {
  readonly at: number;
  hasSucceeded?: boolean;
}

const [host = '', port = '', option] = process.argv.slice(2);
/**
 * The attempts in order, starting with the oldest whose outcome is unknown. A failure is known later than the successes
 * after it.
 */
const attempts: Attempt[] = [];
let isThere: boolean | undefined;

function tell(): void {
  for (let first = attempts[0]; first?.hasSucceeded !== undefined; first = attempts[0]) {
    attempts.shift();
    if (first.hasSucceeded === isThere) continue;
    isThere = first.hasSucceeded;
    process.stdout.write(`${JSON.stringify({ at: first.at, isThere } satisfies Change)}\n`);
  }
}

function begin(): void {
  const attempt: Attempt = { at: Date.now() };
  attempts.push(attempt);
  const socket = connect({ host, port: Number(port) });
  const end = (hasSucceeded: boolean): void => {
    socket.destroy();
    attempt.hasSucceeded ??= hasSucceeded;
    tell();
  };
  socket.setTimeout(timeoutMs, () => end(false));
  socket.once('connect', () => end(true));
  socket.once('error', ({ code }: NodeJS.ErrnoException) => end(option === '--host' && code === 'ECONNREFUSED'));
}

setInterval(begin, everyMs);
