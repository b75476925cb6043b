import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { standbysOf } from '../../src/addresses/standby-health.ts';

// The monitor of a primary does not return 0, so its node would count as failing, and yield the address to a replica.
test.for([
  [false, ['db']],
  [true, []],
] as const)(
  'a clone with hot-standby=true and promotable=%s gives its address these standbys: %j',
  ([isPromotable, ids]) => {
    const configuration = configured(`primitive db Stateful
clone dbs db meta hot-standby=true promotable=${isPromotable}
primitive ip ocf:systole:vip params ip=10.0.0.100
colocation with 1000: ip dbs`);
    expect(standbysOf(configuration, 'ip')).toEqual(ids);
  },
);
