/** Installs the RPM into a root that has only a C library and a shell. */
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { run } from '../lab/command.ts';
import { buildRpm } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const reason = notHere ?? needs('/usr/bin/rpmbuild', '/bin/busybox').unmet;

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'systole-rpm-root-'));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** Copies the shared libraries of `program` into the root. */
async function copyLibraries(program: string): Promise<void> {
  const linked = await run(['ldd', program]);
  for (const [path] of linked.matchAll(/\/\S+(?= \(0x)/g)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    copyFileSync(path, join(root, path));
  }
}

test('the RPM installs into an empty root, and its programs run there', skipIf(reason), async () => {
  const rpm = await buildRpm();
  for (const folder of ['bin', 'tmp', 'dev', 'etc']) mkdirSync(join(root, folder), { recursive: true });
  copyFileSync('/bin/busybox', join(root, 'bin', 'busybox'));
  chmodSync(join(root, 'bin', 'busybox'), 0o755);
  await run(['chroot', root, '/bin/busybox', '--install', '-s', '/bin']);
  await copyLibraries(process.execPath);
  // Dependencies cannot be checked, because the distribution's packages are not installed in the root.
  await run(['rpm', '--root', root, '--install', '--nodeps', rpm]);
  const within = (...argv: readonly string[]): Promise<string> => run(['chroot', root, ...argv]);

  expect(await within('/usr/bin/systole', '--version')).toMatch(/^systole \d/);
  expect(await within('/usr/bin/systoled', '--version')).toMatch(/^systoled \d/);
  writeFileSync(join(root, 'web.crm'), 'primitive web lsb:nginx op monitor interval=10s\n');
  expect(await within('/usr/bin/systole', 'configure', '--file', '/web.crm', '--to-xml')).toContain('type="nginx"');
  expect(readdirSync(join(root, 'usr/lib/systemd/system')).toSorted()).toEqual([
    'systole-arbiter.service',
    'systole-console.service',
    'systole-guard.service',
    'systole-reboot.service',
    'systole-reboot.timer',
    'systole-remote.service',
    'systole.slice',
    'systoled.service',
  ]);
  expect(readdirSync(join(root, 'usr/lib/systole/selinux')).toSorted()).toEqual(['module', 'systole.cil']);
  await run(['rpm', '--root', root, '--erase', 'systole']);
  expect(existsSync(join(root, 'usr/lib/systole'))).toBe(false);
});
