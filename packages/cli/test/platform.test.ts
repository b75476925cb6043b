/** How a cluster gets its `fencing-grace`: from the platform at `cluster init`, and from Corosync at a takeover. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { detectPlatform } from '../src/host/platform.ts';
import { parseCorosyncConf } from '../../takeover/src/corosync-conf.ts';
import { corosyncGrace } from '../../takeover/src/corosync-grace.ts';
import { freePort } from './commands/cluster/free-port.ts';

const dmi = 'sys/class/dmi/id';
const azure = { [`${dmi}/chassis_asset_tag`]: '7783-7084-3265-9085-8269-3286-77\n' };
const guestCpu = { 'proc/cpuinfo': 'processor\t: 0\nflags\t\t: fpu sse2 hypervisor lahf_lm\n' };

function machine(files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), 'systole-platform-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

test.for([
  [azure, 'Microsoft Azure', 35_000],
  [{ [`${dmi}/sys_vendor`]: 'Xen', [`${dmi}/bios_version`]: '4.11.amazon' }, 'Amazon EC2', 35_000],
  [{ [`${dmi}/sys_vendor`]: 'VMware, Inc.' }, 'VMware', 15_000],
  [{ 'sys/hypervisor/type': 'xen\n' }, 'Xen', 15_000],
  [guestCpu, 'unknown hypervisor', 15_000],
] as const)('detects a virtual machine: %o', ([files, name, graceMs]) => {
  expect(detectPlatform(machine(files))).toEqual({ name, graceMs });
});

test.for([
  { [`${dmi}/sys_vendor`]: 'Dell Inc.', 'proc/cpuinfo': 'flags\t\t: fpu vmx\n' },
  { [`${dmi}/sys_vendor`]: 'Amazon EC2', [`${dmi}/product_name`]: 'm5.metal' },
  { ...guestCpu, 'sys/hypervisor/type': 'xen', 'proc/xen/capabilities': 'control_d' },
])('does not mistake a physical machine for a virtual one: %o', (files) => {
  expect(detectPlatform(machine(files))).toBeUndefined();
});

test('cluster init prints the grace period, and writes it for the daemon', { timeout: 120_000 }, async () => {
  const root = machine(azure);
  const program = fileURLToPath(new URL('../bin/systole.js', import.meta.url));
  const words = [
    'cluster',
    'init',
    '--name',
    'shop',
    '--address',
    '127.0.0.1',
    '--port',
    String(await freePort()),
    '--dir',
    root,
  ];
  const env = { ...process.env, SYSTOLE_SYSTEM_ROOT: root };
  const { stdout } = spawnSync(process.execPath, [program, ...words], { encoding: 'utf8', env });
  expect(stdout).toContain('(Microsoft Azure), so the cluster starts with fencing-grace=35s');
  expect(readFileSync(join(root, 'systole.yaml'), 'utf8')).toContain('\ninitial_fencing_grace: 35s\n');
});

test.for([
  ['token: 30000\nconsensus: 36000', 2, 66_000],
  ['token: 10000', 2, 22_000],
  ['', 3, 9000],
  ['token: 1000\ntoken_coefficient: 0', 5, 3000],
] as const)('a takeover tolerates the pauses that Corosync did: %j with %i nodes', ([totem, count, graceMs]) => {
  const conf = parseCorosyncConf(`totem {\n${totem}\n}\nnodelist {\n${'node {\n}\n'.repeat(count)}}`);
  expect(conf.ok && corosyncGrace(conf.value).graceMs).toBe(graceMs);
});
