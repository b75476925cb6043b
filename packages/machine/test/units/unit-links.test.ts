import { expect, test } from 'vitest';
import { linksToRestore } from '../../src/units/unit-links.ts';

test.for([
  ['shop.service', 'shop.service', '/srv/shop/shop.service', true],
  ['shop.service', 'shop.service', '/srv/shop/production.service', true],
  ['shop@1.service', 'shop@.service', '/srv/shop/template.service', true],
  ['shop.service', 'shop.socket', '/srv/shop/shop.socket', true],
  ['redis-server.service', 'redis.service', '/lib/systemd/system/redis-server.service', false],
] as const)('after disabling %s, the link %s to %s is restored: %s', ([unit, name, target, isRestored]) => {
  const before = new Map([[name, target]]);
  expect(linksToRestore(unit, before, new Map())).toEqual(isRestored ? [[name, target]] : []);
  expect(linksToRestore(unit, before, before)).toEqual([]);
});
