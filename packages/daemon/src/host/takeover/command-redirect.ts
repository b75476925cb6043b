/**
 * Makes Pacemaker's installed commands (`/usr/sbin/crm_mon`, `crm_attribute`, …) answer for this cluster after a takeover, so that
 * monitoring and hooks keep working while Pacemaker stays installed for a rollback.
 *
 * A small script is bind-mounted over each command. No file of Pacemaker's packages is modified, a read-only /usr is no obstacle,
 * and a reboot leaves nothing behind. The packages cannot be upgraded or removed while the mounts exist.
 */
import { existsSync } from 'node:fs';
import { lstat, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runFile } from '@systole/machine/system/run-file';

const mountTimeoutMs = 5000;

/** The helper programs that replace a command of Pacemaker or Corosync. Their daemons are not redirected. */
const commandPattern = /^(?:crm|cibadmin|attrd_updater|stonith_admin|corosync-)/;

const header =
  '#!/bin/sh\n# Mounted by "systole takeover switch". "systole takeover back" or "forget" restores the original command.\n';

export interface RedirectPaths {
  /** The directory of Pacemaker's commands. */
  readonly commands: string;
  /** The directory of Systole's helper programs. */
  readonly helpers: string;
  /** The daemon's API socket. */
  readonly socket: string;
  /** Where to write the script that is mounted. */
  readonly script: string;
}

const quoted = (word: string): string => `'${word.replaceAll("'", String.raw`'\''`)}'`;

export class CommandRedirect {
  readonly #paths: RedirectPaths;

  constructor(paths: RedirectPaths) {
    this.#paths = paths;
  }

  /** Redirects every installed command that is not redirected yet. */
  async apply(): Promise<void> {
    const { script, helpers, socket } = this.#paths;
    const { original } = await this.#commands();
    if (original[0] === undefined) return;
    const body = `[ -n "$SYSTOLE_SOCKET" ] || export SYSTOLE_SOCKET=${quoted(socket)}\nexec ${quoted(helpers)}/"\${0##*/}" "$@"\n`;
    await writeFile(script, header + body, { mode: 0o755 });
    // Confined monitoring agents may only run the script if it has the SELinux label of a command.
    if (existsSync('/sys/fs/selinux/enforce')) await run('chcon', `--reference=${original[0]}`, script);
    for (const command of original) {
      await run('mount', '--bind', script, command);
      // A bind mount inherits noexec from the file system that holds the script.
      await run('mount', '--options', 'remount,bind,ro,exec', command);
    }
  }

  async withdraw(): Promise<void> {
    const { redirected } = await this.#commands();
    if (redirected.length > 0) await run('umount', '--lazy', ...redirected);
  }

  /** Symbolic links are skipped: those are made by systole-pacemaker-names, and lead to the helper programs already. */
  async #commands(): Promise<{ readonly original: readonly string[]; readonly redirected: readonly string[] }> {
    const { helpers, commands } = this.#paths;
    const original: string[] = [];
    const redirected: string[] = [];
    for (const name of await readdir(helpers)) {
      const path = join(commands, name);
      if (!commandPattern.test(name) || !existsSync(path) || !(await lstat(path)).isFile()) continue;
      ((await readFile(path, 'latin1')).startsWith(header) ? redirected : original).push(path);
    }
    return { original, redirected };
  }
}

async function run(program: string, ...args: readonly string[]): Promise<void> {
  await runFile(program, args, { timeout: mountTimeoutMs });
}
