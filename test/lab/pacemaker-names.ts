/** Replaces Pacemaker's commands with Systole's on lab machines, as the package systole-pacemaker-names does. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { programs } from './pacemaker.ts';
import { labHelpers } from './programs.ts';

/** `prepare` is shell text to run when a machine boots. */
export function pacemakerNames(): Disposable & { readonly prepare: string } {
  const names = mkdtempSync(join(tmpdir(), 'systole-names-'));
  const offer = (name: string, path: string): void =>
    writeFileSync(join(names, name), `#!/bin/sh\nSYSTOLE_NODE=${process.execPath} exec ${path} "$@"\n`, {
      mode: 0o755,
    });
  const helpers = labHelpers();
  for (const name of readdirSync(helpers))
    if (/^(?:crm|cib|corosync|stonith|attrd|iso8601|pacemaker)/.test(name)) offer(name, join(helpers, name));
  offer('crm', join(programs, 'crm'));
  mkdirSync(join(names, 'etc'));
  symlinkSync('/run/systole/corosync.conf', join(names, 'etc', 'corosync.conf'));
  return {
    prepare: `mount -t overlay overlay -o lowerdir=${names}:/usr/sbin /usr/sbin && mount --bind ${names} /usr/lib/pacemaker && mount --bind ${names}/etc /etc/corosync && `,
    [Symbol.dispose]: () => rmSync(names, { recursive: true }),
  };
}
