/** Reads the DRBD configuration of this machine. */
import { existsSync, readFileSync } from 'node:fs';
import type { DrbdSettings } from '@systole/admission/lint/storage';
import { runFileSync } from '@systole/machine/system/run-file';

const versionFile = '/proc/drbd';
/** Timeout for `drbdadm dump-xml`, which only reads files. */
const answerMs = 10_000;

/** Returns undefined if the DRBD module is not loaded or `drbdadm` fails for this user. */
export function drbdSettings(file: string | undefined): DrbdSettings | undefined {
  if (!existsSync(versionFile)) return undefined;
  const major = Number(/^version: (\d+)/.exec(readFileSync(versionFile, 'utf8'))?.[1]);
  const words = [...(file === undefined ? [] : ['--config-file', file]), 'dump-xml'];
  const { status, stdout } = runFileSync('drbdadm', words, { timeout: answerMs });
  return status === 0 ? { major, xml: stdout } : undefined;
}
