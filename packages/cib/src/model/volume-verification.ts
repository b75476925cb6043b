/** The node attributes in which `ocf:systole:volume` reports the comparison of a volume's two copies. */
import { printable } from '@systole/kernel';

/** The last complete comparison. */
export interface Verification {
  /** When it ended, in milliseconds since 1970. */
  readonly at: number;
  /** How much differed, and was copied to the standby again. */
  readonly repairedBytes: number;
}

export type VerificationProgress =
  | { readonly state: 'requested' }
  | { readonly state: 'differs' | 'repairing'; readonly differingBytes: number }
  | { readonly state: 'running'; readonly percent: number }
  | { readonly state: 'finished'; readonly repairedBytes: number }
  | { readonly state: 'failed'; readonly cause: string };

/** Its value is `SECONDS REPAIRED_KIB`, on the node that was the primary. */
export const verifiedAttribute = (primitive: string): string => `volume-verified-${primitive}`;

/** A command sets it on the primary: to `requested`, or to `repair` if that copy is the source. The agent then reports its progress there. */
export const verifyAttribute = (primitive: string): string => `volume-verify-${primitive}`;

export function parseVerification(value = ''): Verification | undefined {
  const [, seconds, kib] = /^(\d{1,11}) (\d{1,15})$/u.exec(value) ?? [];
  return seconds === undefined ? undefined : { at: Number(seconds) * 1000, repairedBytes: Number(kib) * 1024 };
}

export function parseVerificationProgress(value = ''): VerificationProgress | undefined {
  const [, state, detail = ''] = /^(\w+)(?: (.*))?$/su.exec(value) ?? [];
  if (state === 'requested' || state === 'repair') return { state: 'requested' };
  if (state === 'failed') return { state, cause: printable(detail) };
  if (!/^\d+$/u.test(detail)) return undefined;
  if (state === 'running') return { state, percent: Number(detail) };
  if (state === 'differs' || state === 'repairing') return { state, differingBytes: Number(detail) * 1024 };
  return state === 'finished' ? { state, repairedBytes: Number(detail) * 1024 } : undefined;
}

/** Where each node keeps its version of the blocks that have differed. */
export const keptBlocksDirectory = (name: string): string => `/var/lib/drbd/systole-${name}.differences`;

/** While the copies differ, its value on each node is `KIB kept FILES` or `KIB failed REASON`. */
export const keptBlocksAttribute = (primitive: string): string => `volume-kept-${primitive}`;

export type KeptBlocks = { readonly bytes: number } & ({ readonly files: string } | { readonly problem: string });

export function parseKeptBlocks(value = ''): KeptBlocks | undefined {
  const [, kib, outcome, detail = ''] = /^(\d{1,15}) (kept|failed) ?(.*)$/su.exec(value) ?? [];
  if (kib === undefined) return undefined;
  return {
    bytes: Number(kib) * 1024,
    ...(outcome === 'kept' ? { files: printable(detail) } : { problem: printable(detail) }),
  };
}

/** A permanent attribute, `SECONDS KIB FILES`, from an unexplained difference until an operator has chosen the source. */
export const differencesAttribute = (primitive: string): string => `volume-differences-${primitive}`;

export function parseDifferences(value = ''): { at: number; bytes: number; files: string } | undefined {
  const [, seconds, kib, files = ''] = /^(\d{1,11}) (\d{1,15}) ?(.*)$/su.exec(value) ?? [];
  return seconds === undefined
    ? undefined
    : { at: Number(seconds) * 1000, bytes: Number(kib) * 1024, files: printable(files) };
}

/** For example `4 KiB, in /var/lib/wiki/wiki.db`. */
export const describeDifferences = (bytes: number, files: string): string =>
  `${bytes / 1024} KiB, in ${files || "free space or the file system's own structures"}`;
