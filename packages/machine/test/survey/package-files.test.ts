import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { configurationOfPackage, packageOfUnit } from '../../src/survey/package-files.ts';

/** Makes this script the only package manager. */
function install(program: string, script: string): void {
  const directory = mkdtempSync(join(tmpdir(), 'systole-packages-'));
  writeFileSync(join(directory, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
}

const md5 = '0'.repeat(32);

test("dpkg's list is read, although it knows only one of the unit's two paths", async () => {
  install(
    'dpkg-query',
    `[ "$1" = --search ] && { echo "bind9: $2"; exit 1; }
printf ' %s\\n' '/etc/bind/named.conf ${md5}' '/etc/bind/old.conf ${md5} obsolete'`,
  );
  expect(await packageOfUnit('/etc/systemd/system/named.service')).toEqual({
    name: 'bind9',
    configuration: ['/etc/bind/named.conf'],
  });
});

test("rpm's list is read where there is no dpkg", async () => {
  install(
    'rpm',
    `[ "$1" = -qf ] && { echo "file $3 is not owned by any package"; echo name=bind; exit 1; }; echo /etc/named.conf`,
  );
  expect(await packageOfUnit('named.service')).toEqual({ name: 'bind', configuration: ['/etc/named.conf'] });
});

test('a unit that no package has installed has no list', async () => {
  install('dpkg-query', 'exit 1');
  expect(await packageOfUnit('shop.service')).toBeUndefined();
});

test("the package's own directory is compared as a whole, and its hooks for other programs not at all", () => {
  const configuration = ['bind/named.conf', 'bind/db.0', 'pam.d/named', 'init.d/named', 'network/if-up.d/bind9'];
  const files = { name: 'bind9', configuration: configuration.map((path) => `/etc/${path}`) };
  expect(configurationOfPackage(files, 'named')).toEqual(['/etc/bind', '/etc/pam.d/named', '/etc/bind9']);
});

test("the package's drop-in directory is compared as a whole", () => {
  const files = { name: 'dnsmasq', configuration: ['/etc/dnsmasq.d/README'] };
  expect(configurationOfPackage(files, 'dnsmasq')).toContain('/etc/dnsmasq.d');
});
