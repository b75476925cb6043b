import { statSync } from 'node:fs';
import { expect, test } from 'vitest';
import { deviceNumber } from '../../src/system/device-number.ts';

test("device numbers are decoded in Linux's format, including values above 255", () => {
  expect(deviceNumber(statSync('/dev/null', { bigint: true }).rdev)).toEqual([1, 3]);
  // glibc's makedev(249, 256) and makedev(4098, 70000)
  expect(deviceNumber(0x10_f900n)).toEqual([249, 256]);
  expect(deviceNumber((0x1000n << 32n) | (0x002n << 8n) | (0x11100n << 12n) | 0x70n)).toEqual([4098, 70_000]);
});
