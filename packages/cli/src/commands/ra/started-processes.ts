/** Finds the processes that an agent under test has started, including those that have detached from it. */
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { ignoringCodes } from '@systole/kernel';
import type { StartedProcess } from '@systole/ra';

/** Empty if the process has exited or belongs to another user. */
function procFile(pid: string, name: string): string {
  return (
    ignoringCodes(['ENOENT', 'ESRCH', 'EACCES', 'EPERM'], () => readFileSync(`/proc/${pid}/${name}`, 'latin1')) ?? ''
  );
}

export class StartedProcesses {
  /** The agent's descendants inherit this. Those that clear their environment are found by their session. */
  readonly environment = { SYSTOLE_RA_TEST: randomUUID() };
  readonly #sessions = new Set<number>();

  /** Each action runs in a session of its own. */
  addSession(session: number): void {
    this.#sessions.add(session);
  }

  list(): readonly StartedProcess[] {
    const live = readdirSync('/proc')
      .filter((entry) => /^\d+$/.test(entry))
      .flatMap((pid) => {
        const [, name = '', state, session] = /\((.*)\) (\w) \d+ \d+ (\d+) /s.exec(procFile(pid, 'stat')) ?? [];
        if (state === undefined || state === 'Z') return [];
        // Reading the environment of a process in uninterruptible sleep can block.
        if (state !== 'D' && procFile(pid, 'environ').includes(this.environment.SYSTOLE_RA_TEST))
          this.addSession(Number(session));
        return [{ pid: Number(pid), name, session: Number(session) }];
      });
    return live.filter(({ session }) => this.#sessions.has(session));
  }
}
