/** `offer-names` links Pacemaker's command names only where they are free, and removes only its own links. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';

const program = join(import.meta.dirname, '../../../packaging/names/offer-names');
const home = '/usr/lib/systole-pacemaker-names/sbin';
let root = '';

const call = (action: string): void => {
  execFileSync(program, [action], { env: { ...process.env, DPKG_ROOT: root } });
};
const path = (name: string): string => join(root, 'usr/sbin', name);

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'systole-names-'));
  for (const folder of [home, '/usr/sbin']) mkdirSync(join(root, folder), { recursive: true });
  for (const name of ['crm_mon', 'crm_node']) writeFileSync(join(root, home, name), '');
});
afterEach(() => {
  rmSync(root, { recursive: true });
});

test('keeps an installed Pacemaker command, and links ours once that is removed', () => {
  writeFileSync(path('crm_mon'), 'theirs');
  call('offer');
  expect(readFileSync(path('crm_mon'), 'utf8')).toBe('theirs');
  expect(readlinkSync(path('crm_node'))).toBe(`${home}/crm_node`);
  rmSync(path('crm_mon'));
  call('offer');
  expect(readlinkSync(path('crm_mon'))).toBe(`${home}/crm_mon`);
});

test('removes only its own links', () => {
  writeFileSync(path('crm_mon'), 'theirs');
  call('offer');
  call('withdraw');
  expect(readFileSync(path('crm_mon'), 'utf8')).toBe('theirs');
  expect(existsSync(path('crm_node'))).toBe(false);
});

test.for([
  ['debian_version', 'usr/lib/pacemaker'],
  ['redhat-release', 'usr/libexec/pacemaker'],
] as const)('links the metadata daemons where pcs looks for them on a system with /etc/%s', ([marker, directory]) => {
  writeFileSync(join(root, home, 'pacemaker-fenced'), '');
  mkdirSync(join(root, 'etc'));
  writeFileSync(join(root, 'etc', marker), '');
  const place = join(root, directory);
  call('offer');
  expect(readlinkSync(join(place, 'pacemaker-fenced'))).toBe(`${home}/pacemaker-fenced`);
  call('withdraw');
  expect(existsSync(place)).toBe(false);
});

test('links corosync.conf to the generated file, unless a real one exists', () => {
  const conf = join(root, 'etc/corosync/corosync.conf');
  call('offer');
  expect(readlinkSync(conf)).toBe('/run/systole/corosync.conf');
  call('withdraw');
  expect(existsSync(join(root, 'etc/corosync'))).toBe(false);

  mkdirSync(join(root, 'etc/corosync'));
  writeFileSync(conf, 'theirs');
  call('offer');
  call('withdraw');
  expect(readFileSync(conf, 'utf8')).toBe('theirs');
});
