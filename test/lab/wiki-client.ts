/** `node wiki-client.ts HOST...`: keeps writing to and reading from each host, and prints each success as a JSON line. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

export interface Success {
  readonly host: string;
  /** The page that was written. Absent for a read. */
  readonly page?: string;
  /** Unix times in milliseconds. The server acted between them. */
  readonly asked: number;
  readonly answered: number;
}

const pauseMs = 150;
const timeoutMs = 1000;

async function keepAsking(host: string, method: 'GET' | 'PUT'): Promise<void> {
  for (; ; await sleep(pauseMs)) {
    const asked = Date.now();
    const page = `${host}-${asked}`;
    const isOk = await fetch(`http://${host}:8080/${page}`, { method, signal: AbortSignal.timeout(timeoutMs) }).then(
      ({ ok }) => ok,
      () => false,
    );
    const success: Success = { host, ...(method === 'PUT' && { page }), asked, answered: Date.now() };
    if (isOk) process.stdout.write(`${JSON.stringify(success)}\n`);
  }
}

if (import.meta.main)
  await Promise.all(process.argv.slice(2).flatMap((host) => [keepAsking(host, 'GET'), keepAsking(host, 'PUT')]));
