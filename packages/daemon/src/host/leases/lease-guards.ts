/** Runs a `lease-guard` process for each leased service. Each has a file with its commands, and exits when that is deleted. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { constants, existsSync, mkdirSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { formatDuration, sh } from '@systole/kernel';
import { sendSignal } from '@systole/linux/processes/killed-processes';
import type { Hint } from '@systole/lrm';
import type { GuardLeases, GuardsInherited, LeaseGuard, LeasesGuarded } from '@systole/node';
import type { AgentCommand } from '@systole/ra';
import { uptimeMs, writeRenewal } from './renewal.ts';

/** Guards that have failed are started again immediately, because a partitioned node cannot withdraw its lease, and after this delay if they fail again. */
const restartMs = 1000;
/** A guard that was suspended with a signal is resumed within this time, which the margin of a failover covers. */
const resumeEveryMs = 100;
const renewalFile = 'renewed';
/** A guard leaves such a file if it has killed its service while no daemon was listening. */
const killedSuffix = '.killed';

export interface LeaseGuardParts {
  readonly directory: string;
  /** The path of `lease-guard`. */
  readonly program: string;
  /** Makes the messaging thread renew the leases in this file, or stop doing so. */
  readonly renewIn: (descriptor: number | undefined) => void;
  /** Moves a process out of the daemon's cgroup, so that a signal to the daemon's unit misses it. Returns what to call at its exit. */
  readonly detach: (pid: number) => () => void;
  readonly give: (input: LeasesGuarded | GuardsInherited | Hint) => void;
  readonly record: (level: 'warn' | 'error', event: string, text: string, fields: Record<string, string>) => void;
}

/** The variables are exported, because any user could read them in a command line. A shell ignores those with other names. */
function inBackground({ argv, environment }: AgentCommand): string {
  const variables = Object.entries(environment).filter(([name]) => /^[A-Za-z_]\w*$/u.test(name));
  const exported = variables.map(([name, value]) => sh`export ${`${name}=${value}`}; `).join('');
  return `(${exported}exec ${argv.map((word) => sh`${word}`).join(' ')}) >/dev/null &\n`;
}

const scriptOf = ({ service, durationMs, addresses, programs }: LeaseGuard): string =>
  `service=${sh`${service}`} duration_ms=${durationMs}\n` +
  `kill_addresses() {\n${addresses.map(inBackground).join('')}:\n}\n` +
  `kill_programs() {\n${programs.map(inBackground).join('')}:\n}\n`;

export class LeaseGuards {
  readonly #parts: LeaseGuardParts;
  /** It is never closed, because the messaging thread may be about to use it. */
  #descriptor: number | undefined;
  #current: GuardLeases | undefined;
  #restart: NodeJS.Timeout | undefined;
  #problem: string | undefined;
  #failedAtMs = -Infinity;

  /** Continues to renew the leases of the daemon's previous run. */
  constructor(parts: LeaseGuardParts) {
    this.#parts = parts;
    if (this.#files().length > 0) parts.renewIn(this.#open());
  }

  /** Called when the node starts. */
  begin(): void {
    if (this.#files().some((file) => !file.endsWith(killedSuffix))) this.#parts.give({ type: 'guardsInherited' });
  }

  /** The new guards start before the old ones end. */
  replace(wanted: GuardLeases): void {
    const { renewIn, give, record } = this.#parts;
    clearTimeout(this.#restart);
    this.#current = wanted;
    let old: readonly string[] = [];
    try {
      old = this.#files();
      if (wanted.guards.length > 0) {
        if (old.length === 0) writeRenewal(this.#open(), uptimeMs());
        renewIn(this.#open());
      }
      for (const guard of wanted.guards) this.#start(guard, wanted);
      this.#problem = undefined;
      give({ type: 'leasesGuarded', leases: wanted.leases });
    } catch (error) {
      this.#failed(wanted, (error as Error).message);
    }
    for (const resource of old
      .filter((file) => file.endsWith(killedSuffix))
      .map((file) => basename(file, killedSuffix)))
      record(
        'warn',
        'lease.enforced',
        `${resource} was killed for a fast failover, because the daemon was not running`,
        { resource },
      );
    for (const file of old) rmSync(file, { force: true });
    if (wanted.guards.length === 0) renewIn(undefined);
  }

  /** After a graceful departure, no other node takes over what is still running here. */
  close(hasLeftGracefully: boolean): void {
    clearTimeout(this.#restart);
    this.#current = undefined;
    if (hasLeftGracefully) for (const file of this.#files()) rmSync(file, { force: true });
    this.#parts.renewIn(undefined);
  }

  #files(): readonly string[] {
    const { directory } = this.#parts;
    const names = existsSync(directory) ? readdirSync(directory) : [];
    return names.filter((name) => name !== renewalFile).map((name) => join(directory, name));
  }

  #open(): number {
    const { directory } = this.#parts;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return (this.#descriptor ??= openSync(join(directory, renewalFile), constants.O_WRONLY | constants.O_CREAT));
  }

  #start(guard: LeaseGuard, wanted: GuardLeases): void {
    const { directory, program, record, give, detach } = this.#parts;
    const { service, durationMs, targets } = guard;
    const file = join(directory, `${service}.${randomUUID()}`);
    writeFileSync(file, scriptOf(guard), { mode: 0o600 });
    const child = spawn(program, [file], {
      cwd: '/',
      env: { PATH: process.env['PATH'] },
      detached: true,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    child.on('error', ({ message }) => this.#failed(wanted, message));
    const { pid } = child;
    if (pid === undefined) throw new Error(`cannot start ${program}`);
    const forget = detach(pid);
    // A parent is not told of a suspension, and the signal does nothing to a running process. The group includes its `sleep`.
    const resuming = setInterval(() => sendSignal(-pid, 'SIGCONT'), resumeEveryMs).unref();
    child.on('exit', (code, signal) => {
      clearInterval(resuming);
      forget();
      this.#failed(wanted, `the guard of ${service} has exited (${signal ?? code})`);
    });
    child.stdout.on('data', () => {
      const what = `killed for a fast failover, because its node was paused or without quorum for ${formatDuration(durationMs)}`;
      record('warn', 'lease.enforced', `${service} was ${what}`, { resource: service });
      for (const resource of targets) give({ type: 'hint', resource, what, isCause: true });
    });
    child.unref();
  }

  #failed(wanted: GuardLeases, problem: string): void {
    if (wanted !== this.#current) return;
    const { give, record } = this.#parts;
    this.#current = undefined;
    give({ type: 'leasesGuarded', leases: '' });
    if (problem !== this.#problem)
      record('error', 'lease.failed', `a failover waits for fencing until the lease guards run again: ${problem}`, {});
    this.#problem = problem;
    const delayMs = uptimeMs() - this.#failedAtMs > 2 * restartMs ? 0 : restartMs;
    this.#failedAtMs = uptimeMs();
    this.#restart = setTimeout(() => this.replace({ ...wanted }), delayMs);
  }
}
