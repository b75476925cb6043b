/**
 * A client that requests the same page repeatedly and records which node responded when. Run it in the client machine
 * as `node probe.ts http://10.77.0.100:8080/ 10 [TIMEOUT_MS]`. Each result is printed as a JSON line.
 */
import { get } from 'node:http';

export interface Answer {
  /** The Unix times in milliseconds of the request and of the response. */
  readonly asked: number;
  readonly answered: number;
  /** The page's text, which is the name of the responding node. Absent if the request failed. */
  readonly from?: string;
  /** The connection was refused instead of timing out, so it reached a machine without a server. */
  readonly isRefused?: true;
}

/** The request timeout. The next request does not wait for the previous one. */
const defaultTimeoutMs = 250;

export function ask(url: string, timeoutMs: number, tell: (answer: Answer) => void): void {
  const asked = Date.now();
  const request = get(url, { agent: false, timeout: timeoutMs }, (response) => {
    let text = '';
    response.setEncoding('utf8');
    response.on('data', (part: string) => (text += part));
    response.on('end', () => tell({ asked, answered: Date.now(), from: text.trim() }));
  });
  request.on('timeout', () => request.destroy(new Error('no response')));
  request.on('error', ({ code }: NodeJS.ErrnoException) =>
    tell({ asked, answered: Date.now(), ...(code === 'ECONNREFUSED' ? { isRefused: true } : {}) }),
  );
}

if (import.meta.main) {
  const [url = '', everyMs = '10', timeoutMs = defaultTimeoutMs] = process.argv.slice(2);
  setInterval(
    () => ask(url, Number(timeoutMs), (answer) => process.stdout.write(`${JSON.stringify(answer)}\n`)),
    Number(everyMs),
  );
}
