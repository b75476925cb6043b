/**
 * Declares what a test needs besides Node.js. If something is missing, the test is skipped with a hint about what to
 * install.
 */
import { accessSync, constants, existsSync } from 'node:fs';
import { join } from 'node:path';
import type { TestOptions } from 'vitest';
import { seesMarks } from '../../packages/linux/src/processes/process-mark.ts';

/** The Debian package that provides each program. */
const packages: Readonly<Record<string, string>> = {
  aiosmtpd: 'python3-aiosmtpd',
  bash: 'bash',
  busybox: 'busybox-static',
  bzip2: 'bzip2',
  chromium: 'chromium',
  dash: 'dash',
  debootstrap: 'debootstrap',
  fence_dummy: 'fence-agents',
  ip: 'iproute2',
  matchpathcon: 'selinux-utils',
  'nc.openbsd': 'netcat-openbsd',
  ncat: 'ncat',
  nft: 'nftables',
  openssl: 'openssl',
  perl: 'perl-base',
  ping: 'iputils-ping',
  promtool: 'prometheus',
  secilc: 'secilc',
  shellcheck: 'shellcheck',
  socat: 'socat',
  tmux: 'tmux',
};

declare module 'vitest' {
  interface TaskMeta {
    skipReason?: string;
  }
}

export interface Needs {
  /** What is missing, such as `needs openssl: apt install openssl`, or undefined if nothing is. */
  readonly unmet: string | undefined;
}

/** Each requirement is a program in PATH, an absolute path, `root` or `CAP_SYS_NICE`. */
export function needs(...requirements: readonly string[]): Needs {
  const missing = requirements.filter((need) => !isHere(need));
  if (missing.length === 0) return { unmet: undefined };
  const install = missing.flatMap((program) => packages[program] ?? []).join(' ');
  return { unmet: `needs ${missing.join(', ')}${install === '' ? '' : `: apt install ${install}`}` };
}

/** The options for a test or suite that is skipped for the first reason that applies. The reporter prints that reason. */
export function skipIf(...reasons: readonly (string | undefined)[]): TestOptions {
  const skipReason = reasons.find((reason) => reason !== undefined);
  return skipReason === undefined ? {} : { skip: true, meta: { skipReason } };
}

function isHere(need: string): boolean {
  if (need.startsWith('/')) return existsSync(need);
  if (need === 'root') return process.getuid?.() === 0;
  if (need === 'CAP_SYS_NICE') return seesMarks();
  const folders = `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin`.split(':');
  return folders.some((folder) => {
    try {
      accessSync(join(folder, need), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
