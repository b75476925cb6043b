/** Finds, queries and kills the keepalived that runs in this machine's network namespace. */
import { lstatSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { VrrpCheck, VrrpInstance } from '@systole/api';
import { ignoringCodes } from '@systole/kernel';
import { parseKeepalivedChecks, parseKeepalivedDump } from './keepalived-dump.ts';

const timeoutMs = 3000;

export interface KeepalivedProcess {
  readonly pid: number;
  /** The VRRP, checker and BFD processes. */
  readonly children: readonly number[];
}

/** What is needed to start the same keepalived again without systemd. */
export interface Invocation {
  readonly program: string;
  readonly args: readonly string[];
  readonly directory: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** Returns undefined if the process or file is gone. */
const unlessGone = <Value>(read: () => Value): Value | undefined => ignoringCodes(['ENOENT', 'ESRCH'], read);

const sharesNamespace = (pid: number, kind: 'net' | 'pid'): boolean =>
  unlessGone(() => readlinkSync(`/proc/${pid}/ns/${kind}`)) === readlinkSync(`/proc/self/ns/${kind}`);

/** Maps the pid of each keepalived process to its parent's. A zombie has no network namespace, so it is omitted. */
function listProcesses(): ReadonlyMap<number, number> {
  const parents = new Map<number, number>();
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const stat = unlessGone(() => readFileSync(`/proc/${pid}/stat`, 'utf8')) ?? '';
    const parent = /^\d+ \(keepalived[^)]*\) \S (\d+)/u.exec(stat)?.[1];
    if (parent !== undefined && sharesNamespace(pid, 'net')) parents.set(pid, Number(parent));
  }
  return parents;
}

export const isKeepalivedRunning = (): boolean => listProcesses().size > 0;

/** The processes that a search for "keepalived" finds now, but not after a takeover: its own, and the command that replaces it. */
export function processesAboutKeepalived(): readonly number[] {
  const commands = readdirSync('/proc')
    .map(Number)
    .filter((pid) => Number.isInteger(pid))
    .filter((pid) =>
      /takeover[^\w-]+keepalived/u.test(unlessGone(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8')) ?? ''),
    );
  return [...listProcesses().keys(), ...commands];
}

/** @throws Error if keepalived runs in a way that a takeover cannot handle. */
export function findKeepalived(): KeepalivedProcess | undefined {
  const parents = listProcesses();
  const roots = [...parents].filter(([, parent]) => !parents.has(parent)).map(([pid]) => pid);
  const [pid] = roots;
  if (pid === undefined) return undefined;
  if (roots.length > 1)
    throw new Error(`several daemons are running (pids ${roots.join(', ')}); only one is supported`);
  if (!sharesNamespace(pid, 'pid'))
    throw new Error(`pid ${pid} runs in a container, whose runtime would restart it; stop the container yourself`);
  return { pid, children: [...parents].filter(([, parent]) => parent === pid).map(([child]) => child) };
}

/** Waits until a new keepalived has finished forking into the background, which shows in its handling of SIGUSR1. */
export async function waitForStartup(): Promise<void> {
  for (const end = performance.now() + timeoutMs; performance.now() < end; await sleep(20)) {
    const pids = [...listProcesses().keys()];
    if (pids.length > 1 && pids.every(handlesDumpSignal)) return;
  }
  throw new Error(`keepalived did not start within ${timeoutMs / 1000} s; see the system log`);
}

export function invocationOf({ pid }: KeepalivedProcess): Invocation {
  const strings = (file: string): string[] => readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0').slice(0, -1);
  const variables = strings('environ').map((entry) => entry.split(/=(.*)/su, 2));
  return {
    program: readlinkSync(`/proc/${pid}/exe`).replace(/ \(deleted\)$/u, ''),
    args: strings('cmdline').slice(1),
    directory: readlinkSync(`/proc/${pid}/cwd`),
    environment: Object.fromEntries(variables) as Invocation['environment'],
  };
}

/** Whether the process has blocked or installed a handler for SIGUSR1. Until then, that signal would terminate it. */
function handlesDumpSignal(pid: number): boolean {
  const status = unlessGone(() => readFileSync(`/proc/${pid}/status`, 'utf8')) ?? '';
  const sigusr1 = 0x200n;
  return status.matchAll(/^Sig(?:Blk|Cgt):\s*(\w+)/gmu).some(([, mask]) => (BigInt(`0x${mask}`) & sigusr1) !== 0n);
}

const isWritingDump = (pid: number): boolean =>
  (unlessGone(() => readdirSync(`/proc/${pid}/fd`)) ?? []).some((fd) =>
    /\/keepalived[^/]*\.data/u.test(unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? ''),
  );

export interface KeepalivedState {
  readonly instances: readonly VrrpInstance[];
  readonly checks: readonly VrrpCheck[];
  readonly hasVirtualServers: boolean;
}

/** Asks keepalived for its state. The configuration file would not do: it may have changed since it was loaded. */
export async function queryState(keepalived: KeepalivedProcess): Promise<KeepalivedState> {
  const { pid, children } = keepalived;
  // The path leads through the process's root, because its unit may have a private /tmp.
  const directory = join(`/proc/${pid}/root`, invocationOf(keepalived).environment['TMPDIR'] ?? '/tmp');
  const [vrrp, checker] = [join(directory, 'keepalived.data'), join(directory, 'keepalived_check.data')];
  // Any user can create files there, so only root's are trusted.
  const isWritten = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false })?.uid === 0;
  const removeDumps = (): void => {
    for (const name of ['', '_check', '_parent', '_bfd'])
      rmSync(join(directory, `keepalived${name}.data`), { force: true });
  };
  removeDumps();
  try {
    for (const end = performance.now() + timeoutMs; performance.now() < end;) {
      // Repeated, because a keepalived that is still starting does not react.
      if (!isWritten(vrrp) && handlesDumpSignal(pid)) process.kill(pid, 'SIGUSR1');
      await sleep(50);
      if (isWritten(vrrp) && !children.some(isWritingDump)) {
        const text = readFileSync(vrrp, 'utf8');
        return {
          instances: parseKeepalivedDump(text),
          checks: parseKeepalivedChecks(text),
          hasVirtualServers: isWritten(checker),
        };
      }
      if (children.length === 1 && isWritten(checker)) return { instances: [], checks: [], hasVirtualServers: true };
    }
    throw new Error(`pid ${pid} did not write its state to keepalived.data within ${timeoutMs / 1000} s of SIGUSR1`);
  } finally {
    removeDumps(); // they contain the VRRP password
  }
}

/**
 * Kills keepalived without letting it remove its addresses and IPVS rules or run its scripts. All processes are
 * suspended first, because each of them reacts to the death of another.
 */
export async function killKeepalived(): Promise<void> {
  for (const end = performance.now() + timeoutMs; isKeepalivedRunning(); await sleep(20)) {
    if (performance.now() > end) throw new Error(`still running ${timeoutMs / 1000} s after SIGKILL`);
    const parents = listProcesses();
    // Children go first: the death of their parent would send them SIGTERM, and possibly SIGCONT.
    const hasParent = (pid: number): number => Number(parents.has(parents.get(pid) ?? 0));
    const pids = [...parents.keys()].toSorted((a, b) => hasParent(b) - hasParent(a));
    for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) unlessGone(() => process.kill(pid, signal));
  }
}
