/** Detects the hypervisor or cloud that this machine runs on. Only local files are read, never a metadata service. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Platform } from '@systole/admission/lint/grace';

/** Host maintenance in a cloud pauses a machine for up to 30 s. */
const cloudGraceMs = 35_000;
/** Snapshots and live migrations pause it for seconds. */
const hypervisorGraceMs = 15_000;

/**
 * Matched against the DMI vendor, product and asset tag. Clouds come first, because they also name their hypervisor.
 */
const signatures: readonly (readonly [pattern: RegExp, name: string, graceMs: number])[] = [
  [/7783-7084-3265-9085-8269-3286-77/, 'Microsoft Azure', cloudGraceMs],
  [/Microsoft Corporation.*Virtual Machine/, 'Hyper-V or Microsoft Azure', cloudGraceMs],
  [/amazon/i, 'Amazon EC2', cloudGraceMs],
  [/Google Compute Engine/, 'Google Compute Engine', cloudGraceMs],
  [/OracleCloud/, 'Oracle Cloud', cloudGraceMs],
  [/Alibaba Cloud/, 'Alibaba Cloud', cloudGraceMs],
  [/DigitalOcean/, 'DigitalOcean', cloudGraceMs],
  [/Hetzner.*vServer/, 'Hetzner Cloud', cloudGraceMs],
  [/OpenStack/, 'OpenStack', cloudGraceMs],
  [/VMware/, 'VMware', hypervisorGraceMs],
  [/Nutanix.*AHV/, 'Nutanix AHV', hypervisorGraceMs],
  [/QEMU|KVM|oVirt|RHEV/, 'KVM', hypervisorGraceMs],
  [/VirtualBox/, 'VirtualBox', hypervisorGraceMs],
  [/\bXen\b/, 'Xen', hypervisorGraceMs],
];

/**
 * Undefined on a physical machine. `SYSTOLE_SYSTEM_ROOT` names a directory to read `sys` and `proc` from instead of
 * `/`.
 */
export function detectPlatform(root = process.env['SYSTOLE_SYSTEM_ROOT'] ?? '/'): Platform | undefined {
  const read = (path: string): string => {
    try {
      return readFileSync(join(root, path), 'latin1').trim();
    } catch {
      return ''; // missing, or not readable by this user
    }
  };
  const dmi = ['sys_vendor', 'product_name', 'bios_vendor', 'bios_version', 'chassis_asset_tag']
    .map((name) => read(`sys/class/dmi/id/${name}`))
    .join(' ');
  const isXenHost = read('proc/xen/capabilities').includes('control_d');
  if (isXenHost || /\.metal\b/.test(dmi)) return undefined;
  const known = signatures.find(([pattern]) => pattern.test(dmi));
  if (known !== undefined) return { name: known[1], graceMs: known[2] };
  const type = read('sys/hypervisor/type');
  if (type !== '') return { name: type === 'xen' ? 'Xen' : type, graceMs: hypervisorGraceMs };
  const isVirtual = /^flags\s*:.*\bhypervisor\b/m.test(read('proc/cpuinfo'));
  return isVirtual ? { name: 'unknown hypervisor', graceMs: hypervisorGraceMs } : undefined;
}
