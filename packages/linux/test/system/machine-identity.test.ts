import { expect, test } from 'vitest';
import { machineIdentity } from '../../src/system/machine-identity.ts';

/** The identity of a machine with these files. */
const of = (files: Readonly<Record<string, string>>): string | undefined =>
  machineIdentity((path) => {
    const text = files[path];
    if (text === undefined) throw new Error('ENOENT');
    return text;
  });

const uuid = '/sys/class/dmi/id/product_uuid';

test('a machine is identified by its firmware UUID, in any notation', () => {
  const one = of({ [uuid]: 'A0B1-C2\n' });
  expect(one).toMatch(/^[\da-f]{32}$/);
  expect(of({ [uuid]: 'a0b1-c2' })).toBe(one);
  expect(of({ [uuid]: 'a0b1-c3' })).not.toBe(one);
});

test('without a UUID the serial number is used, and some boards have neither', () => {
  expect(of({ '/sys/firmware/devicetree/base/serial-number': '1000\0' })).toMatch(/^[\da-f]{32}$/);
  expect(of({ [uuid]: '\n' })).toBeUndefined();
  expect(of({})).toBeUndefined();
});
