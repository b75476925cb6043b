/** Makes a service match a definition, in a process that runs the shell's code (`match-service.ts` in `cli`). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { ServiceMatch, ServiceMatchRequest } from '@systole/api';
import type { Answer } from '@systole/crm';
import { printable } from '@systole/kernel';

export type MatchAnswer = { readonly ok: true; readonly value: ServiceMatch } | Extract<Answer, { ok: false }>;

/** Each process takes about 80 MB, and lasts as long as its procedure. */
const processesMax = 4;
const retryMs = 5000;

export class ServiceMatcher {
  readonly #packages: string;
  readonly #socket: string;
  #running = 0;

  /** @param packages The directory that contains all packages. */
  constructor(packages: string, socket: string) {
    this.#packages = packages;
    this.#socket = socket;
  }

  /** Resolves when the procedure has started. The process has full rights, and `user` is the name for the history. */
  async match(request: ServiceMatchRequest, user: string): Promise<MatchAnswer> {
    if (this.#running >= processesMax) {
      const message = `${processesMax} services are being changed through this node; try again when one has finished`;
      return { ok: false, code: 'tooMany', message, details: { retryMs } };
    }
    const script = ['src', 'bin'].map((one) => join(this.#packages, 'cli', one, 'match-service.js')).find(existsSync);
    // The request goes through a pipe, because it may contain secrets.
    const child = spawn(process.execPath, ['--', script ?? ''], {
      env: { PATH: process.env['PATH'], SUDO_USER: user },
    });
    await once(child, 'spawn');
    this.#running += 1;
    child.once('close', () => (this.#running -= 1));
    child.stdin.on('error', () => child.kill()).end(JSON.stringify({ ...request, socket: this.#socket }));
    const errors = text(child.stderr);
    for await (const line of createInterface(child.stdout)) {
      child.stdout.resume();
      return JSON.parse(line) as MatchAnswer;
    }
    return {
      ok: false,
      code: 'failed',
      message: `the change of ${request.name} has crashed: ${printable(await errors)}`,
    };
  }
}
