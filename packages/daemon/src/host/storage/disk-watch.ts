/** Tests the state disk every few seconds with a small flushed write, so that a fault is known before anything depends on it. */
import { constants, type StatsFs } from 'node:fs';
import { open, readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import type { Period } from '@systole/api';
import type { DiskHealth } from '@systole/cib';
import { type DiskProbe, DiskVerdict } from '@systole/node';
import { systemClock } from '@systole/linux/system/clock';
import { errorText } from '@systole/linux/system/error-text';
import { isOutOfSpace } from './reserve.ts';

/** Free space required beyond the current records, for a growing configuration and the journal. */
const spareBytes = 256 * 1024;
/** More than all copies of the largest CIB, so that their sizes need not be read. */
const plentyBytes = 2 ** 30;

/** Whether the next CIB would fit. All its copies are written as temporary files while the old ones still exist. */
async function hasRoom(directory: string, { bsize, bfree, bavail }: StatsFs): Promise<boolean> {
  const freeBytes = (process.getuid?.() === 0 ? bfree : bavail) * bsize;
  if (freeBytes >= plentyBytes) return true;
  let needed = spareBytes;
  for (const name of await readdir(directory)) {
    if (name === 'cib' || name.startsWith('cib.'))
      needed += (await stat(join(directory, name)).catch(() => undefined))?.size ?? 0;
  }
  return freeBytes >= needed;
}

/** A disk is nearly full below this much free space, or below a tenth of its size if that is less. */
const lowSpaceMb = 100;

/** Describes the shortage in words that stay the same while it lasts, because they are sent to all members. */
export function describeLowSpace(
  directory: string,
  { bsize, bavail, blocks, files, ffree }: Pick<StatsFs, 'bsize' | 'bavail' | 'blocks' | 'files' | 'ffree'>,
): string | undefined {
  // Some file systems allocate inodes on demand, and report none.
  if (ffree < Math.min(1000, files / 10)) return `the disk under ${directory} has almost no free inodes`;
  if (bavail * bsize >= lowSpaceMb * 1024 * 1024 || bavail >= blocks / 10) return undefined;
  return `the disk under ${directory} is nearly full`;
}

/**
 * A clock in milliseconds that advances only while the event loop waits. A finished write is not noticed while the loop is busy, so that
 * time says nothing about the disk.
 */
const idleMs = (): number => performance.eventLoopUtilization().idle;

/** Overwrites one block in place. Returns how long the event loop waited for the write and its flush. */
async function timeWrite(directory: string): Promise<number> {
  const begin = idleMs();
  const file = await open(join(directory, 'disk-probe'), constants.O_WRONLY | constants.O_CREAT, 0o600);
  try {
    await file.write(`${systemClock.wall()}\n`, 0);
    await file.datasync();
    return idleMs() - begin;
  } finally {
    await file.close();
  }
}

type Probe = DiskProbe & { readonly lowSpace?: string | undefined };

/** `reserve` is `DiskWatchParts.reserve`. */
export async function probeDisk(directory: string, reserve: () => Promise<boolean>): Promise<Probe> {
  try {
    // The write comes first: a read-only file system may well be full too, and freeing space would not help.
    const tookMs = await timeWrite(directory);
    const isReserved = await reserve();
    const space = await statfs(directory);
    if (await hasRoom(directory, space))
      return { type: 'written', tookMs, lowSpace: describeLowSpace(directory, space) };
    const lowSpace = `the disk under ${directory} is full, so configuration changes are saved in reserved space`;
    return isReserved ? { type: 'written', tookMs, lowSpace } : { type: 'full' };
  } catch (error) {
    if (isOutOfSpace(error)) return { type: 'full' };
    return { type: 'failed', error: errorText(error).replace(/, \w+( '.*')?$/u, '') };
  }
}

interface DiskWatchParts {
  readonly directory: string;
  /** The error of the last attempt to save a record, or undefined if it succeeded. */
  readonly saveProblem: () => string | undefined;
  /** Sets space aside for the CIB, and returns whether that can be saved without any other. */
  readonly reserve: () => Promise<boolean>;
  /** Default: `probeDisk`. */
  readonly probe?: typeof probeDisk;
}

/** A write that takes this long has probably blocked the services on that disk for longer than their checks allow. */
const stallMs = 8000;

export class DiskWatch {
  readonly #parts: DiskWatchParts;
  readonly #verdict: DiskVerdict;
  #probingSince: { readonly now: number; readonly idleMs: number } | undefined;
  #lastFlushMs = 0;
  #lowSpace: string | undefined;
  #lastStall: Period | undefined;

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    this.#verdict = new DiskVerdict(parts.directory);
  }

  /** Undefined: the disk is healthy. */
  get health(): DiskHealth | undefined {
    return this.#verdict.health;
  }

  /** Set while the disk is nearly full. */
  get lowSpace(): string | undefined {
    return this.#lowSpace;
  }

  /** When the disk last stopped responding for a while, as a frozen file system does. */
  get lastStall(): Period | undefined {
    return this.#lastStall;
  }

  /** How long the last test write took, or the current one has taken so far if that is longer. */
  get flushMs(): number {
    return Math.max(this.#lastFlushMs, idleMs() - (this.#probingSince?.idleMs ?? Infinity));
  }

  /** Starts a probe, unless the previous one is still running. Resolves once `health` is up to date. */
  async check(): Promise<void> {
    const { directory, saveProblem, reserve, probe = probeDisk } = this.#parts;
    // A hung disk must be reported even if the event loop is never idle.
    if (this.#probingSince !== undefined)
      return this.#verdict.take({ type: 'waiting', forMs: systemClock.now() - this.#probingSince.now });
    const since = { now: systemClock.now(), idleMs: idleMs() };
    this.#probingSince = since;
    const result = await probe(directory, reserve);
    this.#lowSpace = result.type === 'written' ? result.lowSpace : undefined;
    this.#probingSince = undefined;
    if (result.type === 'written') this.#lastFlushMs = result.tookMs;
    if (result.type === 'written' && result.tookMs >= stallMs)
      this.#lastStall = {
        from: Math.round(systemClock.wall() - (systemClock.now() - since.now)),
        to: systemClock.wall(),
      };
    const error = result.type === 'written' ? saveProblem() : undefined;
    if (error === undefined) this.#verdict.take(result);
    else this.#verdict.take(/^(ENOSPC|EDQUOT)/u.test(error) ? { type: 'full' } : { type: 'failed', error });
  }
}
