/**
 * Decides what the installed updates require. The status and `node reboot --if-needed` both use these rules, so the command always
 * clears what the status reports.
 */

export interface MachineFiles {
  /** Empty if the file does not exist. */
  readonly read: (path: string) => Promise<string>;
  /** Empty if the directory does not exist. */
  readonly list: (directory: string) => Promise<readonly string[]>;
  /** The ctime in milliseconds, because a package keeps the mtime of its build. Undefined if the file does not exist. */
  readonly changedAt: (path: string) => Promise<number | undefined>;
}

/**
 * Whether a process, given the text of its `/proc/PID/maps`, runs a program or library that an update has replaced. A file that a
 * sandbox has mounted on its own, as `ExecPaths` does, then has the path `/`.
 */
export const runsReplacedCode = (maps: string): boolean =>
  /^\S+ ..x. .* \/(?!memfd:|dev\/|SYSV|tmp\/|run\/|var\/tmp\/|\[)(?:\S.*)? \(deleted\)$/m.test(maps);

/** Only the main process counts. A restart replaces its helpers too, and does not affect other processes in its unit. */
export const isDaemonRestartRequired = async (files: MachineFiles, mainPid: number | string): Promise<boolean> =>
  runsReplacedCode(await files.read(`/proc/${mainPid}/maps`));

/** Created by the package scripts of Debian and Ubuntu, and of SUSE. */
const rebootRequiredFiles: readonly string[] = ['/run/reboot-required', '/run/reboot-needed'];

export async function isRebootRequired(files: MachineFiles, now: number): Promise<boolean> {
  for (const path of rebootRequiredFiles) if ((await files.changedAt(path)) !== undefined) return true;
  return await hasNewKernel(files, now);
}

/**
 * Whether the running kernel has been replaced, or a newer one installed, since the boot. A newer kernel that was already
 * installed does not count: the boot loader did not choose it, and would not after another reboot.
 */
async function hasNewKernel(files: MachineFiles, now: number): Promise<boolean> {
  const running = (await files.read('/proc/sys/kernel/osrelease')).trim();
  for (const name of await files.list('/boot')) {
    const version = /^(?:vmlinu[xz]|Image)-(\d.*)$/.exec(name)?.[1];
    if (version === undefined || isOlder(version, running)) continue;
    const changedAt = (await files.changedAt(`/boot/${name}`)) ?? 0;
    // A time in the future comes from a wrong clock, and would request a reboot after every reboot.
    if (changedAt <= now && changedAt > now - (await uptimeMs(files))) return true;
  }
  return false;
}

/** Compares the leading numbers of two kernel releases, such as `6.1.0-18-amd64`. */
function isOlder(release: string, other: string): boolean {
  const numbersOf = (text: string): readonly number[] => (/^[\d.-]*/.exec(text)?.[0].match(/\d+/g) ?? []).map(Number);
  const [own, others] = [numbersOf(release), numbersOf(other)];
  const index = others.findIndex((number, at) => number !== own[at]);
  return index >= 0 && (own[index] ?? 0) < (others[index] ?? 0);
}

/** The unit of a process's start time in `/proc`. */
const tickMs = 10;

/** Measured from the start of the init process, which is also correct in a container. */
async function uptimeMs(files: MachineFiles): Promise<number> {
  const startTicks = Number((await files.read('/proc/1/stat')).split(') ').at(-1)?.split(' ')[19] ?? 0);
  return Number.parseFloat(await files.read('/proc/uptime')) * 1000 - startTicks * tickMs;
}
