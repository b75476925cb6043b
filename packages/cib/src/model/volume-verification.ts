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
  | { readonly state: 'running'; readonly percent: number }
  | { readonly state: 'finished'; readonly repairedBytes: number }
  | { readonly state: 'failed'; readonly cause: string };

/** Its value is `SECONDS REPAIRED_KIB`, on the node that was the primary. */
export const verifiedAttribute = (primitive: string): string => `volume-verified-${primitive}`;

/** A command sets it to `requested` on the primary, whose agent then reports its progress there. */
export const verifyAttribute = (primitive: string): string => `volume-verify-${primitive}`;

export function parseVerification(value = ''): Verification | undefined {
  const [, seconds, kib] = /^(\d{1,11}) (\d{1,15})$/u.exec(value) ?? [];
  return seconds === undefined ? undefined : { at: Number(seconds) * 1000, repairedBytes: Number(kib) * 1024 };
}

export function parseVerificationProgress(value = ''): VerificationProgress | undefined {
  const [, state, detail = ''] = /^(\w+)(?: (.*))?$/su.exec(value) ?? [];
  if (state === 'requested') return { state };
  if (state === 'failed') return { state, cause: printable(detail) };
  if (!/^\d+$/u.test(detail)) return undefined;
  if (state === 'running') return { state, percent: Number(detail) };
  return state === 'finished' ? { state, repairedBytes: Number(detail) * 1024 } : undefined;
}
