/**
 * A machine with systemd as its init process, for tests that install packages, enable units or reboot. Its files
 * persist across boots. After a reboot, the owner of its network must power it on again.
 */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { run, tryRun } from './command.ts';
import { Machine } from './namespaces.ts';

const script = join(import.meta.dirname, 'boot-systemd');

/**
 * A directory for the machines' files, in memory because packages are unpacked there. All machines share its `shared`
 * subdirectory.
 */
export async function machineFolder(): Promise<AsyncDisposable & { readonly path: string }> {
  const path = (await run(['mktemp', '-d', '/dev/shm/systole-guests-XXXXXX'])).trim();
  await mkdir(join(path, 'shared'));
  return { path, [Symbol.asyncDispose]: () => removeAll(path) };
}

/** Removes cgroups, which outlive their processes. */
async function removeAll(path: string): Promise<void> {
  const folder = (await run(['mktemp', '-d'])).trim();
  await run(['mount', '-t', 'cgroup2', 'cgroup2', folder]);
  try {
    const groups = (await readdir(folder)).filter((name) => name.startsWith(`${basename(path)}-`));
    for (const group of groups)
      await run(['find', join(folder, group), '-depth', '-type', 'd', '-exec', 'rmdir', '{}', ';']);
  } finally {
    await run(['umount', folder]);
    await rm(folder, { recursive: true });
  }
  await rm(path, { recursive: true, force: true });
}

export interface BootOptions {
  /** Starts the services that are enabled in the root file system. This is only safe for a root that was built for the lab. */
  readonly startsEnabledUnits?: boolean;
  /** How long each boot after the first takes before systemd starts, like a server's firmware. */
  readonly firmwareS?: number;
}

export class SystemdMachine extends Machine {
  readonly #rebooted: (machine: SystemdMachine) => Promise<void>;

  /** `rebooted` is called when the machine has shut down in order to reboot. `base` is its root file system. */
  constructor(
    name: string,
    folder: string,
    rebooted: (machine: SystemdMachine) => Promise<void>,
    base = '/',
    { startsEnabledUnits = false, firmwareS = 0 }: BootOptions = {},
  ) {
    super(name, `exec ${script} ${folder} ${base} ${startsEnabledUnits} ${firmwareS};`, true);
    this.#rebooted = rebooted;
  }

  override async boot(): Promise<void> {
    await super.boot();
    void this.off.then(async (how) => {
      // The kernel terminates a rebooting PID namespace with SIGHUP, and one that powers off with SIGINT.
      if ((how as { readonly signal?: NodeJS.Signals }).signal === 'SIGHUP') await this.#rebooted(this);
    });
  }

  /** Resolves when systemd has finished booting. */
  async hasBooted(): Promise<void> {
    for (;;) {
      const { stdout } = await tryRun(this.argv('systemctl', 'is-system-running', '--wait'), { timeoutMs: 60_000 });
      if (/running|degraded/u.test(stdout)) return;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}
