/**
 * A client that queries a web server and a database repeatedly, each time over a new connection, and records failed
 * requests. Run it in the client machine as `node service-client.ts WEB-ADDRESS DATABASE-ADDRESS EVERY-MS FILE`. It
 * prints its report when FILE appears.
 */
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { ask } from './probe.ts';

export interface ServiceReport {
  readonly web: Asked;
  readonly database: Asked;
}

interface Asked {
  readonly asked: number;
  readonly answered: number;
  /** The Unix time in milliseconds and the error of each failed request. */
  readonly missing: readonly { readonly at: number; readonly why: string }[];
  readonly slowestMs: number;
}

/** The request timeout. It is generous, because a response may be late on a busy host. */
const timeoutMs = 10_000;

/** Increments a counter in Redis, which only a primary accepts. */
function count(host: string, tell: (error?: string) => void): void {
  const socket = connect({ host, port: 6379, timeout: timeoutMs });
  let text = '';
  socket.on('connect', () => socket.write('INCR asked\r\n'));
  socket.on('data', (part) => {
    text += part.toString();
    if (!text.includes('\r\n')) return;
    socket.destroy();
    tell(/^:\d+\r\n$/.test(text) ? undefined : text.trim());
  });
  socket.on('timeout', () => socket.destroy(new Error('no response')));
  socket.on('error', ({ message }) => tell(message));
}

class Tally {
  asked = 0;
  answered = 0;
  slowestMs = 0;
  readonly missing: { at: number; why: string }[] = [];

  /** Records the start of a request, and returns the callback that completes it. */
  begin(): (why?: string) => void {
    const at = Date.now();
    this.asked += 1;
    let isOpen = true;
    return (why) => {
      if (!isOpen) return;
      isOpen = false;
      this.slowestMs = Math.max(this.slowestMs, Date.now() - at);
      if (why === undefined) this.answered += 1;
      else this.missing.push({ at, why });
    };
  }
}

if (import.meta.main) {
  const [web = '', database = '', everyMs = '10', end = ''] = process.argv.slice(2);
  const [pages, numbers] = [new Tally(), new Tally()];
  const timer = setInterval(() => {
    const page = pages.begin();
    ask(`http://${web}:8080/`, timeoutMs, ({ from }) => page(from === undefined ? 'no page' : undefined));
    count(database, numbers.begin());
  }, Number(everyMs));
  // Wait for outstanding requests before reporting.
  const look = setInterval(() => {
    if (!existsSync(end)) return;
    clearInterval(timer);
    if ([pages, numbers].some(({ asked, answered, missing }) => asked > answered + missing.length)) return;
    clearInterval(look);
    process.stdout.write(`${JSON.stringify({ web: pages, database: numbers } satisfies ServiceReport)}\n`);
    process.exit();
  }, 20);
}
