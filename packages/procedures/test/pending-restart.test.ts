import { expect, test } from 'vitest';
import { isRebootRequired, type MachineFiles } from '../src/reboot/pending-restart.ts';

const now = 10_000_000;
const [beforeBoot, afterBoot] = [now - 901_000, now - 899_000];

/** A machine whose init process started 900 s ago. */
function machine(changed: Readonly<Record<string, number>>): MachineFiles {
  const texts: Readonly<Record<string, string>> = {
    '/proc/sys/kernel/osrelease': '6.1.0-9-amd64\n',
    '/proc/uptime': '1000.00 1800.00\n',
    '/proc/1/stat': `1 (systemd) S ${'0 '.repeat(18)}10000 0`,
  };
  return {
    read: (path) => Promise.resolve(texts[path] ?? ''),
    list: (directory) => Promise.resolve(Object.keys(changed).map((path) => path.replace(`${directory}/`, ''))),
    changedAt: (path) => Promise.resolve(changed[path]),
  };
}

test.each([
  ['a newer kernel', true, '/boot/vmlinuz-6.1.0-10-amd64', afterBoot],
  ['a replacement of the running kernel', true, '/boot/vmlinuz-6.1.0-9-amd64', afterBoot],
  ["a package's request", true, '/run/reboot-required', afterBoot],
  ['the running kernel', false, '/boot/vmlinuz-6.1.0-9-amd64', beforeBoot],
  ['a newer kernel that the boot loader did not choose', false, '/boot/vmlinuz-6.12.0-1-amd64', beforeBoot],
  ['a kernel with a date in the future', false, '/boot/vmlinuz-6.12.0-1-amd64', now + 1000],
  ['an older kernel', false, '/boot/vmlinuz-5.10.0-28-amd64', afterBoot],
  ['a rescue kernel', false, '/boot/vmlinuz-0-rescue-9f2c', afterBoot],
  ['a new initramfs', false, '/boot/initrd.img-6.1.0-9-amd64', afterBoot],
])('%s requires a reboot: %s', async (_, isRequired, path, changedAt) => {
  expect(await isRebootRequired(machine({ [path]: changedAt }), now)).toBe(isRequired);
});
