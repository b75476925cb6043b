/**
 * Declares what a test needs besides Node.js. If something is missing, the test is skipped with a hint about what to
 * install.
 */
import { accessSync, constants } from 'node:fs';
import { join } from 'node:path';
import { seesMarks } from '../../packages/linux/src/processes/process-mark.ts';

/** The Debian package that provides each program. */
const packages = {
  aiosmtpd: 'python3-aiosmtpd',
  bash: 'bash',
  busybox: 'busybox-static',
  bzip2: 'bzip2',
  chromium: 'chromium',
  dash: 'dash',
  fence_dummy: 'fence-agents',
  ip: 'iproute2',
  matchpathcon: 'selinux-utils',
  'nc.openbsd': 'netcat-openbsd',
  ncat: 'ncat',
  openssl: 'openssl',
  perl: 'perl-base',
  ping: 'iputils-ping',
  promtool: 'prometheus',
  secilc: 'secilc',
  shellcheck: 'shellcheck',
  socat: 'socat',
  tmux: 'tmux',
} as const;

type Need = keyof typeof packages | 'root' | 'CAP_SYS_NICE';

export interface Needs {
  readonly areMissing: boolean;
  /** A suffix for the test's title, such as ` (needs openssl: apt install openssl)`, or an empty string. */
  readonly note: string;
}

export function needs(...all: readonly Need[]): Needs {
  const missing = all.filter((need) => !isHere(need));
  const programs = missing.filter((need) => need !== 'root' && need !== 'CAP_SYS_NICE');
  const install = programs.map((program) => packages[program]).join(' ');
  const text = `needs ${missing.join(', ')}${install === '' ? '' : `: apt install ${install}`}`;
  // A full run does not show the titles of skipped tests.
  if (missing.length > 0) console.warn(`skipped: ${text}`);
  return { areMissing: missing.length > 0, note: missing.length > 0 ? ` (${text})` : '' };
}

function isHere(need: Need): boolean {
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
